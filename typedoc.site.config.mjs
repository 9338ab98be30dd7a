/** `npm run docs:site`: the manual and the API reference as one static site. A broken link or anchor is an error. */
import { readFileSync } from "node:fs";
import { resolve } from "node:path";
import api from "./typedoc.config.mjs";

const INDEX = resolve("docs/README.md");
const KEY_PAGE = resolve("docs/reference/configuration.md");
const FIRST_GROUP = "Start";

/** The navigation follows the manual's index, which has a section for each folder, and links every page. */
const groups = new Map([[INDEX, FIRST_GROUP]]);
for (const section of `${FIRST_GROUP}\n${readFileSync(INDEX, "utf8")}`.split(/^## /m)) {
  for (const [, link] of section.matchAll(/\]\(([^)#:]+\.md)/g)) {
    const page = resolve("docs", link);
    if (!groups.has(page)) groups.set(page, section.split("\n")[0]);
  }
}

/** Gives each page its group and its title, so that the Markdown needs no front matter. */
function manual(app) {
  app.converter.on("resolveBegin", ({ project }) => {
    for (const document of project.documents) {
      const page = resolve(project.files.getReflectionPath(document));
      document.name = /^# (.*)/.exec(readFileSync(page, "utf8"))[1];
      document.frontmatter.group = groups.get(page);
    }
  });
  // A negative priority runs after TypeDoc has made the groups.
  const nameApi = ({ project }) => (project.groups.find(({ title }) => title === "Modules").title = "API reference");
  app.converter.on("resolveEnd", nameApi, -1000);
  // The search ranks a word in a heading as high as one in the name of an export.
  app.renderer.on("prepareIndex", ({ searchResults, searchFields, searchFieldWeights }) => {
    searchFieldWeights.headings = searchFieldWeights.name;
    searchFieldWeights.code = 1;
    for (const [i, one] of searchResults.entries()) {
      if (!one.isDocument()) continue;
      const text = one.content.map((part) => part.text).join("");
      searchFields[i].headings = (text.match(/^##+ .*/gm) ?? []).join(" ");
      // In the page's text, the backticks would be a part of the word.
      searchFields[i].code = (text.match(/`[^`\n]+`/g) ?? []).join(" ").replace(/\W+/g, " ");
    }
  });
}

/** Gives each key in the tables of zoo.cfg an anchor, and a search result that leads there. */
function configurationKeys(app) {
  const isKeyPage = (one) => one.isDocument() && resolve(one.project.files.getReflectionPath(one)) === KEY_PAGE;
  const [, tables] = readFileSync(KEY_PAGE, "utf8").split(/<!-- (?:begin|end) zoo\.cfg/);
  const keys = Array.from(tables.matchAll(/^\| `([\w.]+)` \|/gm), ([, key]) => key);
  app.renderer.on("endPage", (page) => {
    if (!isKeyPage(page.model)) return;
    page.contents = page.contents.replace(/<details><summary>.*?<\/details>/gs, (group) =>
      group.replace(/<tr>(?=\s*<td><code>([\w.]+)<\/code>)/g, '<tr id="key-$1">'),
    );
  });
  app.renderer.on("prepareIndex", ({ searchResults, searchFields }) => {
    const { router } = app.renderer;
    const page = searchResults.find(isKeyPage);
    for (const key of keys) {
      const result = Object.assign(Object.create(page), { name: key, content: [] });
      router.fullUrls.set(result, `${router.getFullUrl(page)}#key-${key}`);
      searchResults.push(result);
      searchFields.push({ headings: key.replaceAll(".", " ") });
    }
  });
}

/** Lets a long name in a table wrap between its parts, so that the table fits the page. */
function wrappingNames(app) {
  const wrap = (name) => name.replace(/(?<=[._/,:=])(?=\w)|(?<=[a-z])(?=[A-Z])/g, "<wbr>");
  const inTable = (table) => table.replace(/(<[^>]*>)|[^\s<]{20,}/g, (name, tag) => tag ?? wrap(name));
  app.renderer.on("endPage", (page) => (page.contents = page.contents.replace(/<table>.*?<\/table>/gs, inTable)), -1);
}

/** TypeDoc leaves the code in a heading out of its anchor, and GitHub does not. As plain text it gets GitHub's anchor. */
function plainHeadings(parser) {
  parser.core.ruler.push("plain_headings", ({ tokens }) => {
    const headings = tokens.filter((_, i) => tokens[i - 1]?.type === "heading_open");
    for (const part of headings.flatMap(({ children }) => children))
      if (part.type === "code_inline") part.type = "text";
  });
}

export default {
  ...api,
  name: "Vivarium",
  out: ".vivarium/site",
  readme: "README.md",
  projectDocuments: [...groups.keys()].map((page) => page.replaceAll("\\", "/")),
  plugin: [...api.plugin, manual, configurationKeys, wrappingNames],
  groupOrder: [...new Set(groups.values()), "*"],
  sortEntryPoints: false,
  navigation: { includeGroups: true, includeFolders: false },
  headings: { readme: false, document: false },
  searchInDocuments: true,
  searchGroupBoosts: Object.fromEntries(Array.from(groups.values(), (group) => [group, 20])),
  customCss: "typedoc.site.css",
  highlightLanguages: "clojure console diff javascript json properties python shellscript typescript yaml".split(" "),
  markdownItLoader: plainHeadings,
  // A name such as zkServer.sh would become a link to that domain.
  markdownItOptions: { html: true, linkify: false },
};
