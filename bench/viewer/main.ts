/** `npm run page-speed`: size, time to open and frame rate of a run page with at least 100,000 events. Needs Chromium. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { pathToFileURL } from "node:url";
import { scenario } from "../../sim/index.ts";
import type { Step } from "../../sim/index.ts";
import { launchBrowser } from "../../test/support/browser.ts";
import { script } from "../../test/support/script.ts";
import { renderPage } from "../../viewer/html.ts";
import { recordScenario } from "../../viewer/record/scenario.ts";

script("page-speed", "opening and scrolling a run page of 100,000 events in Chromium").parse();

const steps = Array.from({ length: 2650 }, (_, i): Step => {
  const node = { at: 100 + 5 * i, path: `/n${i % 50}` };
  return i % 3 === 2 ? { ...node, op: "getData", watch: true } : { ...node, op: i < 100 ? "create" : "setData" };
});
const data = recordScenario(scenario({ clients: [{ steps }, { steps }, { steps }], calmAt: 14_000 }), new Set());
const html = renderPage(data);
const empty = renderPage({
  recording: { title: "", lanes: [], items: [] },
  experiment: { scenario: "{}", mutants: [] },
});
const megabytes = (text: string): string => `${(Buffer.byteLength(text) / 1e6).toFixed(2)} MB`;
console.log(`${data.recording.items.length} events: ${megabytes(html)}; ${megabytes(empty)} without run data`);

/** Pans once in each frame, and returns frames per second. */
const PAN = `(async () => {
  const began = performance.now();
  for (let i = 0; i < 120; i++) {
    document.querySelector("canvas").dispatchEvent(new WheelEvent("wheel", { clientX: 600, deltaX: i % 40 < 20 ? 6 : -6 }));
    await new Promise(requestAnimationFrame);
  }
  return Math.round(120_000 / (performance.now() - began));
})()`;

const directory = mkdtempSync(path.join(tmpdir(), "vivarium-page-"));
const browser = await launchBrowser();
try {
  const file = path.join(directory, "run.html");
  writeFileSync(file, html);
  const page = await browser.newPage({ viewport: { width: 1440, height: 900 } });
  await page.goto(`${pathToFileURL(file).href}#hide=&at=9000000`);
  const painted = await page.waitForFunction(`document.querySelector("canvas")?.width > 0 && performance.now()`);
  console.log(`opens in ${Math.round(Number(await painted.jsonValue()))} ms`);
  for (const zoom of [1, 4, 16, 64, 256, 1024]) {
    console.log(`pans at ${await page.evaluate<number>(PAN)} frames/s with 1/${zoom} of the run on screen`);
    await page.keyboard.type("++");
  }
} finally {
  await browser.close();
  rmSync(directory, { recursive: true });
}
