/** Every link to the manual leads to a section: from its pages, from messages, and from alerts. */
import { expect, test } from "vitest";
import { parse } from "yaml";
import { linkTo, TOPICS } from "../../core/base/manual.ts";
import { RESOURCES } from "../../core/server/monitoring/resources.ts";
import { projectFiles } from "../support/project.ts";
import { anchorsOf, linksOf, readPage, sectionOf } from "./pages.ts";

const FILES = projectFiles();
const PAGES = FILES.filter((file) => file.endsWith(".md"));
const CODE = FILES.filter((file) => /\.(tsx?|[cm]?js|ya?ml|sh|py)$/.test(file) && !file.includes("/fixtures/"));
const RUNBOOKS = Object.fromEntries(
  parse(readPage("deploy/alerts.yml")).groups[0].rules.map(({ alert, annotations }) => [alert, annotations.runbook]),
);

const ANCHORS = new Map(PAGES.map((page) => [page, anchorsOf(page)]));

function resolves(link: string): boolean {
  const [page, anchor] = link.split("#");
  if (!ANCHORS.has(page)) return false;
  return anchor === undefined || ANCHORS.get(page).includes(anchor);
}

const deadLinks = (files: string[], linksIn: (file: string) => string[]): string[] =>
  files.flatMap((file) => linksIn(file).flatMap((link) => (resolves(link) ? [] : [`${file}: ${link}`])));

test("every topic is a section of the manual", () => {
  for (const topic of Object.keys(TOPICS)) expect(() => sectionOf(topic)).not.toThrow();
});

test("every link between pages leads to a heading", () => {
  expect(deadLinks(PAGES, (page) => linksOf(page).filter((link) => link.includes(".md")))).toEqual([]);
});

test("every page that the code or a page names exists", () => {
  const files = [...CODE, ...PAGES];
  expect(deadLinks(files, (file) => readPage(file).match(/\bdocs\/[\w/-]+\.md(#[\w-]+)?/g) ?? [])).toEqual([]);
});

test("messages take the manual's paths from the topics", () => {
  const product = CODE.filter((file) => /^(?!test\/|bench\/).*\.tsx?$/.test(file));
  const naming = product.filter((file) =>
    /^(?! *(\/?\*|\/\/)).*\bdocs\/(?!internals)[\w/-]+\.md/m.test(readPage(file)),
  );
  expect(naming).toEqual(["core/base/manual.ts"]);
});

test("the index links every page of the manual", () => {
  const linked = new Set(["docs/README.md", ...linksOf("docs/README.md")]);
  expect(PAGES.filter((page) => /^docs\/(?!internals)/.test(page) && !linked.has(page))).toEqual([]);
});

test("each alert links a topic, and for a resource the same one as the log", () => {
  expect(Object.keys(TOPICS).map(linkTo)).toEqual(expect.arrayContaining(Object.values(RUNBOOKS)));
  for (const { alert, remedy } of RESOURCES) expect(RUNBOOKS[alert], alert).toBe(linkTo(remedy));
});
