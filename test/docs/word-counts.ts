/** Prints the size of the manual, counted as `wc -w` does. `npm run docs` runs it. */
import { projectFiles } from "../support/project.ts";
import { readPage } from "./pages.ts";

const wordsIn = (text: string): number => text.match(/\S+/g)?.length ?? 0;
const sum = (numbers: number[]): number => numbers.reduce((a, b) => a + b, 0);

const pages = projectFiles()
  .filter((file) => /^docs\/(?!internals).*\.md$/.test(file))
  .map(readPage);
const sizes = pages.map(wordsIn).toSorted((a, b) => a - b);
const generated = sum(pages.flatMap((page) => page.match(/<!-- begin [^]*?<!-- end .*-->/g) ?? []).map(wordsIn));
const median = sizes[Math.floor(sizes.length / 2)];

console.log(`${pages.length} pages have ${sum(sizes) - generated} written and ${generated} generated words.`);
console.log(`The median page has ${median} words.`);
