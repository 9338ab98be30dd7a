/** Every image of the manual shows something. A generator can fail and still write a valid file. */
import { readFileSync } from "node:fs";
import path from "node:path";
import { crc32, deflateSync, inflateSync } from "node:zlib";
import { expect, test } from "vitest";
import { sidesOfPoints } from "../../bench/performance/chart.ts";
import { SIDES } from "../../bench/performance/figures.ts";
import { projectFiles, ROOT } from "../support/project.ts";
import { readPage } from "./pages.ts";

const IMAGES = projectFiles().filter((file) => file.startsWith("docs/images/"));
const SHAPE = /^(path|rect|circle|ellipse|line|polyline|polygon|text|image)$/;
/** Their content is drawn only where another element refers to it. */
const DEFINITION = /^(defs|marker|clipPath|mask|pattern|symbol)$/;

/** The elements that have something to draw, and a fill or a stroke. */
function paintedIn(svg) {
  const inherited = [{ fill: "black", stroke: "none", isHidden: false }];
  let count = 0;
  for (const [, isEnd, name, list, isEmpty, text] of svg.matchAll(/<(\/?)(\w+)([^>]*?)(\/?)>([^<]*)/g)) {
    if (isEnd) {
      inherited.pop();
      continue;
    }
    const own = Object.fromEntries(Array.from(list.matchAll(/([\w-]+)="([^"]*)"/g), ([, key, value]) => [key, value]));
    const { fill, stroke, isHidden } = { ...inherited.at(-1), ...own };
    const hides = isHidden || DEFINITION.test(name) || own.display === "none" || own.opacity === "0";
    const hasContent = SHAPE.test(name) && own.d !== "" && (name !== "text" || text.trim() !== "");
    if (hasContent && !hides && (fill !== "none" || stroke !== "none")) count++;
    if (!isEmpty) inherited.push({ fill, stroke, isHidden: hides });
  }
  return count;
}

/** The different rows of pixels, as they are stored. */
function rowsIn(png) {
  const parts = [];
  for (let at = 8; at < png.length; at += png.readUInt32BE(at) + 12)
    if (png.toString("latin1", at + 4, at + 8) === "IDAT")
      parts.push(png.subarray(at + 8, at + 8 + png.readUInt32BE(at)));
  const pixels = inflateSync(Buffer.concat(parts));
  const height = png.readUInt32BE(20);
  const width = pixels.length / height;
  return new Set(Array.from({ length: height }, (_, y) => pixels.toString("latin1", y * width, (y + 1) * width))).size;
}

const SHOWS_SOMETHING = {
  // One element may be a background.
  ".svg": (bytes) => paintedIn(bytes.toString()) > 1,
  // One colour gives at most six: the first row, and a later one in each of PNG's five filters.
  ".png": (bytes) => rowsIn(bytes) > 6,
};

test.each(IMAGES)("%s shows something", (file) => {
  expect(Object.keys(SHOWS_SOMETHING)).toContain(path.extname(file));
  expect(SHOWS_SOMETHING[path.extname(file)](readFileSync(path.join(ROOT, file)))).toBe(true);
});

test("every image that a page shows is in docs/images", () => {
  const shown = projectFiles()
    .filter((file) => file.endsWith(".md"))
    .flatMap((page) =>
      Array.from(readPage(page).matchAll(/!\[[^\]]*\]\(([^)]+)\)/g), ([, link]) => path.posix.join(page, "..", link)),
    );
  expect(new Set(shown)).toEqual(new Set(IMAGES));
});

test("the chart of latencies has a line for each side", () => {
  const points = Map.groupBy(sidesOfPoints(readPage("docs/images/latency.svg")), (side) => side);
  for (const side of SIDES) expect(points.get(side)?.length ?? 0, side).toBeGreaterThan(1);
});

test.each([
  '<svg><g fill="none"><path d="M0,0h640v260h-640Z"/><g/><path d="M0,0h1v1Z"/></g></svg>',
  '<svg><rect width="9" height="9" fill="#fff"/><path d=""/><text> </text></svg>',
  '<svg><defs><path d="M0,0h1v1Z"/></defs><g display="none"><text>a</text><text>b</text></g></svg>',
])("this image counts as blank: %s", (svg) => {
  expect(SHOWS_SOMETHING[".svg"](svg)).toBe(false);
});

test("a PNG of one colour counts as blank", () => {
  const chunk = (type, data) => {
    const bytes = Buffer.concat([Buffer.alloc(4), Buffer.from(type), data, Buffer.alloc(4)]);
    bytes.writeUInt32BE(data.length);
    bytes.writeUInt32BE(crc32(bytes.subarray(4, -4)), bytes.length - 4);
    return bytes;
  };
  // 20 by 20 pixels of gray, with 8 bits each.
  const header = chunk("IHDR", Buffer.from("00000014000000140800000000", "hex"));
  const rows = Buffer.concat(Array.from({ length: 20 }, () => Buffer.alloc(21, 255).fill(0, 0, 1)));
  const png = Buffer.concat([Buffer.from("89504e470d0a1a0a", "hex"), header, chunk("IDAT", deflateSync(rows))]);
  expect(SHOWS_SOMETHING[".png"](png)).toBe(false);
});
