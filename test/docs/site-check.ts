/**
 * Checks the site of `npm run docs:site` in a browser: its search finds keys, no plain name is a link, and no table is
 * clipped at 1366 pixels.
 */
import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { launchBrowser } from "../support/browser.ts";

const SITE = new URL("../../.vivarium/site/", import.meta.url);
const browser = await launchBrowser();
try {
  const page = await browser.newPage({ viewport: { width: 1366, height: 768 } });
  for (const word of ["maxClientCnxns", "snapRetainCount"]) {
    await page.goto(new URL("index.html", SITE).href, { waitUntil: "networkidle" });
    await page.click("#tsd-search-trigger");
    await page.fill("#tsd-search-input", word);
    const first = page.locator("#tsd-search-results a").first();
    assert.match(await first.getAttribute("href"), new RegExp(`#key-.*${word}$`));
    await first.click();
    await page.locator("tr:target", { hasText: word }).waitFor();
  }
  const clipped = [];
  for (const name of ["index.html", ...readdirSync(new URL("documents", SITE)).map((each) => `documents/${each}`)]) {
    await page.goto(new URL(name, SITE).href);
    await page.locator(".col-content").waitFor();
    assert.equal(await page.locator('a[href^="http://"]').count(), 0, `${name} has made a link of a plain name`);
    const excess = await page.evaluate(() => {
      for (const details of document.querySelectorAll(".tsd-typography details")) details.open = true;
      return Array.from(document.querySelectorAll("table"), (table) => table.scrollWidth - table.clientWidth);
    });
    if (excess.some((pixels) => pixels > 1)) clipped.push(`${name}: ${Math.max(...excess)} px`);
  }
  assert.deepEqual(clipped, []);
} finally {
  await browser.close();
}
