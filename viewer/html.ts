/** Assembles self-contained pages from the bundles that build.mjs writes. The only file of the viewer that needs Node. */
import { createHash } from "node:crypto";
import { existsSync, readFileSync } from "node:fs";
import { needsBuild } from "../core/base/manual.ts";
import type { PageData } from "./recording.ts";
import { windowed } from "./recording.ts";

const ASSETS = new URL(import.meta.url.endsWith(".ts") ? "../dist/viewer/assets/" : "assets/", import.meta.url);
const DATA_BLOCK = '<script type="application/json" id="data">';
const asset = (name: string): string => readFileSync(new URL(name, ASSETS), "utf8");

/** Why no run page can be written, in a clone that is not built. */
export function whyNoPage(): string | undefined {
  return existsSync(new URL("page.js", ASSETS)) ? undefined : needsBuild("a run page");
}

export function renderPage({ recording, experiment }: PageData): string {
  const refusal = whyNoPage();
  if (refusal !== undefined) throw new Error(refusal);
  const data = { recording: windowed(recording), experiment, worker: experiment && asset("worker.js") };
  // Users' text appears only in this inert block, and without "<" it cannot end the block.
  const json = JSON.stringify(data).replaceAll("<", "\\u003c");
  return document("page", "worker-src blob:", `${DATA_BLOCK}${json}</script>`);
}

/** The data of a page that {@link renderPage} wrote; undefined if it has none, or is cut off. */
export function readPage(html: string): PageData | undefined {
  const start = html.indexOf(DATA_BLOCK);
  if (start < 0) return undefined;
  try {
    return JSON.parse(html.slice(start + DATA_BLOCK.length, html.indexOf("</script>", start))) as PageData;
  } catch {
    return undefined;
  }
}

/** Written at build time. The AdminServer fills in STATUS_URL and MEMBER_ORIGINS. */
export function renderStatusPage(): string {
  return document("status", "connect-src 'self' MEMBER_ORIGINS", '<data value="STATUS_URL"></data>');
}

/** The policy allows exactly this script and this style sheet, by their hashes, and `allow`. */
function document(bundle: string, allow: string, data: string): string {
  const [script, style] = [asset(`${bundle}.js`), asset(`${bundle}.css`)];
  const hash = (text: string): string => `'sha256-${createHash("sha256").update(text).digest("base64")}'`;
  const policy = `default-src 'none'; script-src ${hash(script)}; style-src ${hash(style)}; img-src data:; ${allow}; base-uri 'none'; form-action 'none'`;
  return `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta http-equiv="Content-Security-Policy" content="${policy}">
<meta name="viewport" content="width=device-width, initial-scale=1">
<link rel="icon" href="data:,">
<title>Vivarium</title>
<style>${style}</style>
<body><noscript>This page needs JavaScript.</noscript><div id="app"></div>
${data}
<script>${script}</script>
</body>
</html>
`;
}
