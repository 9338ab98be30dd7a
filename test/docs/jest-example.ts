/** The Jest test that the manual prints, with its command and configuration. */
import { readFileSync } from "node:fs";
import type { Exchange } from "./blocks.ts";
import { blocksOf, exchangesOf } from "./blocks.ts";

export const PAGE: string = readFileSync(new URL("../../docs/testing/writing-tests.md", import.meta.url), "utf8");
const BLOCKS = blocksOf(PAGE);
const { command, output } = exchangesOf(BLOCKS.find(({ language }) => language === "console")!.text)[0]!;

export const JEST_RUN: Exchange = { command, output: output.replace("…\n", "") };

export function printedFile(name: string): string {
  return BLOCKS.find(({ file }) => file === name)!.text;
}

/** The test, changed to TypeScript as the manual says. */
export const TYPED_TEST: string = printedFile("lock.test.js")
  .replace(/const (.*) = require\((.*)\)/g, "import $1 from $2")
  .replace("{ exclusive,", "{ type Environment, exclusive,")
  .replace("{ connect, sleep }", "$&: Environment");

/** The settings for a project that has another preset. */
export const JEST_SETTINGS = JSON.parse(BLOCKS.find(({ text }) => text.includes("transformIgnorePatterns"))!.text);
