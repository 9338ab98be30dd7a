/** Reads the sections and links of Markdown pages. A file's name is relative to the repository's root. */
import { readFileSync } from "node:fs";
import path from "node:path";
import { anchorOf, type Topic, TOPICS } from "../../core/base/manual.ts";
import { ROOT } from "../support/project.ts";

export const readPage = (file: string): string => readFileSync(path.join(ROOT, file), "utf8");

/** `text` with spaces in place of its code blocks. */
export function proseOf(text: string): string {
  return text.replaceAll(/^( *)```[^]*?^\1```$/gm, (block) => block.replaceAll(/./g, " "));
}

/** Each section ends at the next heading of any level. The first has the page's title. */
export function sectionsOf(page: string): { title: string; text: string }[] {
  const headings = [...proseOf(page).matchAll(/^#+ (.*)$/gm)];
  return headings.map(({ index, 1: title }, i) => ({ title, text: page.slice(index, headings[i + 1]?.index) }));
}

export function sectionOf(topic: Topic): { title: string; text: string } {
  const { page, section } = TOPICS[topic];
  const found = sectionsOf(readPage(page)).find(({ title }) => section === undefined || title === section);
  if (found === undefined) throw new Error(`${page} has no section "${section}"`);
  return found;
}

export const anchorsOf = (file: string): string[] => sectionsOf(readPage(file)).map(({ title }) => anchorOf(title));

/** The links of `text`, a part of `file`, into the repository. */
export function linksOf(file: string, text = readPage(file)): string[] {
  return Array.from(proseOf(text).matchAll(/\]\((?![a-z]+:)([^)#\s]*)(#[^)]*)?\)/g), ([, target, anchor = ""]) =>
    target === "" ? file + anchor : path.posix.join(file, "..", target) + anchor,
  );
}

/** Makes the links that `linkTo` has written relative to `file`. */
export function withLinksFrom(file: string, text: string): string {
  return text.replaceAll(/(?<=\]\()docs\/[^)#]+/g, (target) => path.posix.relative(path.posix.dirname(file), target));
}
