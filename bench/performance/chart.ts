/** The chart of the 99th percentile against the offered load. */
import { spawnSync } from "node:child_process";
import type { Figures, Side } from "./figures.ts";
import { SIDES } from "./figures.ts";

/** Requests a second. */
export const RATES: readonly number[] = [2000, 5000, 10_000, 20_000, 40_000, 80_000, 160_000];
/** Below this share of the offered load, a queue grows, and the latency only tells how long the round was. */
const KEEPS_UP = 0.97;
/**
 * They are no dependencies, because every user of a clone would install them. Vega consists of many packages, and npm
 * takes the newest of each, which do not work with an exact earlier release of `vega`.
 */
const PACKAGES = ["vega@6", "vega-lite@6"];
/** The background is transparent. These colors can be read on white and on black. */
const TEXT = "#747d89";
const LINES = ["#2f81f7", "#d1691a", "#8b949e"];
/** So that the lines differ in more than their color. */
const DASHES = [
  [1, 0],
  [1, 0],
  [6, 4],
];

/** Its latencies are in milliseconds, over the rounds. */
export interface Point {
  readonly side: Side;
  readonly rate: number;
  readonly median: number;
  readonly least: number;
  readonly most: number;
}

export function workloadAt(rate: number): string {
  return `X2@${rate}`;
}

/** A side has no point at a load that it cannot keep up with. */
export function pointsOf(figures: Figures): Point[] {
  return SIDES.flatMap((side) =>
    RATES.flatMap((rate) => {
      const workload = workloadAt(rate);
      if (figures.median(workload, side, "primary_per_s") < KEEPS_UP * rate) return [];
      const rounds = figures.rounds(workload, side, "p99_us").map((micros) => micros / 1000);
      const median = figures.median(workload, side, "p99_us") / 1000;
      return { side, rate, median, least: Math.min(...rounds), most: Math.max(...rounds) };
    }),
  );
}

/** As SVG. `machine` is what the servers and the load shared. Throws unless the image has every point. */
export function drawChart(points: readonly Point[], machine: string): string {
  const command = ["exec", "--yes", ...PACKAGES.map((name) => `--package=${name}`), "--", "vl2svg"];
  const input = JSON.stringify(specificationOf(points, machine));
  const { stdout, stderr, error } = spawnSync("npm", command, { input, encoding: "utf8" });
  if (error !== undefined) throw error;
  // After an error in Vega, vl2svg still prints an image and exits with 0.
  const drawn = sidesOfPoints(stdout).length;
  if (drawn === 0 || drawn !== points.length)
    throw new Error(`vl2svg drew ${drawn} of ${points.length} points.\n${stderr}`);
  return stdout;
}

/** The side of each point in a chart, from its label for screen readers. */
export function sidesOfPoints(svg: string): (Side | undefined)[] {
  const points = svg.match(/<path [^>]*aria-roledescription="point"[^>]*>/g) ?? [];
  return points.map((point) => SIDES.find((side) => point.includes(side)));
}

function specificationOf(points: readonly Point[], machine: string): object {
  const ticks = [0.1, 0.3, 1, 3, 10, 30, 100, 300, 1000];
  const latency = {
    type: "quantitative",
    scale: { type: "log", nice: false, padding: 10 },
    title: "99th percentile, ms",
    axis: { values: ticks, format: "~r" },
  };
  const text = { labelColor: TEXT, titleColor: TEXT, labelFontSize: 13, titleFontSize: 13 };
  return {
    width: 640,
    height: 260,
    background: null,
    title: {
      text: "Latency with 10 % writes (lower is better)",
      subtitle: [
        `Three servers and the load share ${machine}.`,
        "Each line ends at the highest load that was sustained.",
      ],
    },
    data: { values: points },
    encoding: {
      x: {
        field: "rate",
        type: "quantitative",
        title: "offered load, requests per second",
        scale: { type: "log", domain: [RATES[0], RATES.at(-1)], nice: false, padding: 24 },
        axis: { values: RATES },
      },
      color: { field: "side", title: null, scale: { domain: SIDES, range: LINES } },
    },
    layer: [
      { mark: { type: "area", opacity: 0.15 }, encoding: { y: { ...latency, field: "least" }, y2: { field: "most" } } },
      {
        mark: { type: "line", point: { size: 50 }, strokeWidth: 2.5 },
        encoding: {
          y: { ...latency, field: "median" },
          strokeDash: { field: "side", title: null, scale: { domain: SIDES, range: DASHES } },
        },
      },
    ],
    config: {
      view: { stroke: null },
      title: { color: TEXT, subtitleColor: TEXT, fontSize: 15, anchor: "start", offset: 12 },
      axis: { ...text, gridColor: TEXT, gridOpacity: 0.2, domainColor: TEXT, tickColor: TEXT },
      legend: { ...text, orient: "bottom-right", symbolOpacity: 1 },
    },
  };
}
