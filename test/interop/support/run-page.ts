/** Writes run pages with the built command, and opens them in Chromium. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { pathToFileURL } from "node:url";
import type { Browser, Page } from "playwright-core";
import { afterAll, afterEach, beforeAll, beforeEach, expect } from "vitest";
import { launchBrowser } from "../../support/browser.ts";
import { runVivarium } from "../../support/launch.ts";

export const cwd = mkdtempSync(path.join(tmpdir(), "vivarium-page-"));
export const vivarium = (line: string, env = {}) => runVivarium(line.split(" "), { cwd, env });
export const write = (file: string, text: string) => writeFileSync(path.join(cwd, file), text, { mode: 0o755 });

let browser: Browser;
export let page: Page;
export let problems: string[];

/** Call it once in a file. Each test gets a new `page`, and fails on a console error or a network request. */
export function useBrowser(): void {
  beforeAll(async () => void (browser = await launchBrowser()));
  beforeEach(async () => {
    problems = [];
    page = await newPage();
  });
  afterEach(async () => {
    await page.close();
    expect(problems).toEqual([]);
  });
  afterAll(async () => {
    await browser.close();
    rmSync(cwd, { recursive: true });
  });
}

export async function newPage(): Promise<Page> {
  const opened = await browser.newPage({ viewport: { width: 1360, height: 820 } });
  opened.on("console", (message) => problems.push(message.text()));
  opened.on("pageerror", (error) => problems.push(error.message));
  opened.on("request", (request) => /^(file|blob|data):/.test(request.url()) || problems.push(request.url()));
  return opened;
}

export const open = (file: string, state = {}) =>
  page.goto(`${pathToFileURL(path.resolve(cwd, file)).href}#${new URLSearchParams(state).toString()}`);
export const eventually = <T>(read: () => T) => expect.poll(read, { timeout: 20_000 });
export const text = (selector: string) =>
  eventually(async () => (await page.locator(selector).allInnerTexts()).join(" ").replace(/\s+/g, " "));
export const tab = (name: string) => page.getByRole("tab", { name }).click();
export const address = (key: string) => new URLSearchParams(new URL(page.url()).hash.slice(1)).get(key);
export const picture = () =>
  page.evaluate<string>(
    `new Promise(requestAnimationFrame).then(() => new Promise(requestAnimationFrame)).then(() => document.querySelector("canvas").toDataURL())`,
  );
export async function enter(label: string, value: string, within = page.locator("body")) {
  await within.getByLabel(label, { exact: true }).fill(value);
  await page.keyboard.press("Tab");
}

/** What each pane shows of the selection. */
export async function selectionOn(on: Page = page) {
  const texts = async (selector: string) => (await on.locator(selector).allInnerTexts()).join(" ").replace(/\s+/g, " ");
  return {
    row: await texts("[aria-current=true]"),
    inspector: await texts(".inspector .selected, .inspector thead th:first-child, .inspector [aria-selected=true]"),
    tables: await texts(".inspector tbody"),
  };
}
