/**
 * Paints one frame of a run's space-time diagram on a canvas, and remembers where each item went for hit testing. Each
 * host has a horizontal lane, and messages are arrows between lanes. The events that caused a violation ("steps") are
 * numbered.
 */
import type { Item, Kind, Recording } from "../recording.ts";
import { formatTime } from "../recording.ts";
import type { Lane, Layout, Shape, Span } from "./layout.ts";
import { roundestBetween } from "./ticks.ts";

export const GUTTER = 92;
const RULER = 26;
const STRIP_ROW = 14;
const ROW = 16;
/** A lane's room for fault labels and its main bar. */
const HEAD = 42;
/** On a low screen, the rows of the lanes move this much closer before the diagram scrolls. */
const PITCH_MIN = 0.85;
/** With more shapes on screen, they are drawn as a density plot without labels. */
const DETAILED_MAX = 900;
/** Up to this many arrows on screen have their full strength. */
const ARROWS_CLEAR = 200;
/** The width of a column of the density plot, and the opacity of its messages, however many they are. */
const COLUMN = 4;
const DENSE_ALPHA = 0.13;
/** A tick stands in each stretch of this width, at the roundest time in the stretch's first part. */
const TICK_SPACING = 130;
const TICK_LEEWAY = 65;
const FONT = "system-ui, sans-serif";
/** The color of the cursor, and of the selected item's outline and label. */
const SELECTED = "follower";
const COLORS: Readonly<Record<Kind, string>> = {
  role: "idle",
  fault: "warn",
  message: "muted",
  heartbeat: "idle",
  operation: "follower",
  watch: "other",
  disk: "leader",
  event: "text",
  section: "warn",
};

export interface Scene {
  readonly recording: Recording;
  readonly layout: Layout;
  readonly span: Span;
  readonly cursor: number;
  readonly selected: Item | undefined;
  /** While a search is active, its matches are highlighted instead of the causes. */
  readonly matches: ReadonlySet<Item> | undefined;
}
type Box = readonly [x1: number, y1: number, x2: number, y2: number];

/** The ruler and the strip, which stay in view above the lanes. */
export function headHeight({ strip }: Layout): number {
  return RULER + strip.length * STRIP_ROW;
}

export function minimumHeight(layout: Layout): number {
  return headHeight(layout) + Math.ceil(PITCH_MIN * heightOf(layout.lanes));
}

function heightOf(lanes: readonly Lane[]): number {
  return lanes.reduce((sum, { rows }) => sum + HEAD + rows * ROW + 4, 0);
}

export class Frame {
  readonly #g: CanvasRenderingContext2D;
  readonly #scene: Scene;
  readonly #width: number;
  readonly #height: number;
  readonly #colors: Readonly<Record<string, string>>;
  readonly #tops: number[];
  /** Spare height of each lane. */
  readonly #spare: number;
  readonly #pitch: number;
  readonly #labels: Box[] = [];
  readonly #callouts: [Box, Item][] = [];
  /** Where each message label was last drawn: a broadcast is labelled once. */
  readonly #labelled = new Map<string, number>();
  #drawn: Shape[] = [];
  #arrowStrength = 1;
  #scroll = 0;

  constructor(g: CanvasRenderingContext2D, scene: Scene, width: number, height: number) {
    [this.#g, this.#scene, this.#width, this.#height] = [g, scene, width, height];
    const style = getComputedStyle(g.canvas);
    const names = [...Object.values(COLORS), "bad", "back", "panel", "line"];
    this.#colors = Object.fromEntries(names.map((name) => [name, style.getPropertyValue(`--${name}`)]));
    const { lanes } = scene.layout;
    const room = height - headHeight(scene.layout);
    this.#pitch = Math.min(1, room / heightOf(lanes));
    this.#spare = Math.min(70, Math.max(0, room - heightOf(lanes)) / lanes.length);
    this.#tops = [headHeight(scene.layout)];
    for (const lane of lanes) this.#tops.push(this.#tops.at(-1)! + this.#pitch * heightOf([lane]) + this.#spare);
  }

  /** `scroll` keeps the ruler and the strip in view. */
  paint(scroll: number): void {
    const { layout, span, recording, cursor } = this.#scene;
    this.#scroll = scroll;
    this.#rect("back", 1, 0, 0, this.#width, this.#height);
    for (const top of this.#tops) this.#rect("line", 1, 0, Math.round(top), this.#width, 1);
    const [from, until] = span;
    const visible = layout.shapes.filter((shape) => shape.until >= from && shape.from <= until);
    const shapes = (this.#drawn = visible.length > DETAILED_MAX ? this.#density(visible) : visible);
    const layer = (shape: Shape): number =>
      shape.item.kind === "fault" ? 0 : shape.item.kind === "role" ? 1 : this.#isHighlighted(shape) ? 3 : 2;
    this.#arrowStrength = Math.min(1, ARROWS_CLEAR / shapes.filter(({ item }) => item.to !== undefined).length);
    // Ordinary arrows pass behind the bars of the roles.
    const depth = (shape: Shape): number => (layer(shape) === 2 && shape.item.to !== undefined ? 0.5 : layer(shape));
    shapes.sort((a, b) => depth(a) - depth(b));
    for (const shape of shapes) this.#shape(shape);
    const marks: [number, string, string][] = [[cursor, SELECTED, ""]];
    if (recording.violation) marks.push([recording.violation.at, "bad", "violation "]);
    for (const [at, color] of marks) this.#rect(color, 1, this.#x(layout.axis.position(at)) - 1, 0, 2, this.#height);
    // Labels are placed in order of importance; one that does not fit is left out.
    const selected = shapes.find(({ item }) => item === this.#scene.selected);
    if (selected !== undefined) this.#outline(selected);
    const called = [...shapes.filter(({ step }) => step > 0), ...(selected?.step === 0 ? [selected] : [])];
    const callouts = called.map((shape) => this.#callout(shape));
    for (const paintBox of callouts) paintBox();
    for (const pass of [1, 0, 3, 2])
      for (const shape of shapes)
        if (shape.step === 0 && shape !== selected && layer(shape) === pass) this.#label(shape);
    this.#gutter();
    this.#strip(scroll + RULER, marks);
    this.#ruler(scroll, marks);
  }

  itemAt(x: number, y: number): Item | undefined {
    if (y < this.#scroll + headHeight(this.#scene.layout)) return this.#barAt(x, y);
    const inside = (box: Box): boolean => overlaps(box, [x - 3, y, x + 3, y]);
    return (
      this.#callouts.find(([box]) => inside(box))?.[1] ??
      this.#drawn.findLast((shape) => {
        const box = this.#box(shape);
        if (shape.item.to === undefined) return inside(box);
        const [x1, y1, x2, y2] = box;
        const along = ((x - x1) * (x2 - x1) + (y - y1) * (y2 - y1)) / ((x2 - x1) ** 2 + (y2 - y1) ** 2);
        return along >= 0 && along <= 1 && Math.hypot(x1 + along * (x2 - x1) - x, y1 + along * (y2 - y1) - y) < 4;
      })?.item
    );
  }

  /** The height at which an item's lane starts. */
  topOf({ lane }: Item): number {
    return this.#tops[this.#scene.layout.lanes.findIndex(({ name }) => name === lane)] ?? 0;
  }

  #x(position: number): number {
    const { span } = this.#scene;
    return GUTTER + ((position - span[0]) / (span[1] - span[0])) * (this.#width - GUTTER);
  }
  #timeAt(x: number): number {
    const { layout, span } = this.#scene;
    return layout.axis.time(span[0] + ((x - GUTTER) / (this.#width - GUTTER)) * (span[1] - span[0]));
  }
  #y(lane: number, row: number): number {
    return this.#tops[lane]! + this.#spare * 0.3 + this.#pitch * (HEAD + (row < 0 ? -12 : row * ROW + ROW / 2));
  }

  /** A rectangle, or the two ends of an arrow. An undelivered message stops short of its target. */
  #box({ item, from, until, lane, target, row }: Shape): Box {
    const [x1, x2, y] = [this.#x(from), this.#x(until), this.#y(lane, row)];
    if (item.to !== undefined) {
      const down = Math.sign(target - lane);
      return item.end === undefined
        ? [x1, y + 9 * down, x1 + 8, y + 34 * down]
        : [x1, y + 9 * down, x2, this.#y(target, -1) - 9 * down];
    }
    const [left, right] = [Math.max(x1, GUTTER - 4), Math.min(Math.max(x2, x1 + 2), this.#width)];
    if (item.kind === "fault") return [left, this.#tops[lane]!, right, this.#tops[lane + 1]!];
    return row < 0 ? [left, y - 9, right, y + 9] : [left, y - 7, right, y + 7];
  }

  #isHighlighted({ item }: Shape): boolean {
    const { matches, selected } = this.#scene;
    return item === selected || (matches ? matches.has(item) : item.cause !== undefined);
  }

  /** Draws at most one mark for each column, row and lane. Returns the shapes that are still drawn in full. */
  #density(shapes: readonly Shape[]): Shape[] {
    const full: Shape[] = [];
    const lanes = this.#scene.layout.lanes.length;
    const reached = new Float64Array(lanes * (lanes + 16) * 2);
    const columns = new Map<number, readonly [top: number, bottom: number]>();
    for (const shape of shapes) {
      const { item, lane, target, row } = shape;
      const x = Math.max(GUTTER, this.#x(shape.from));
      const isMessage = lane !== target;
      const highlighted = this.#isHighlighted(shape);
      const matters = highlighted || (!isMessage && (row < 0 || this.#x(shape.until) - x > 40));
      const isWideBar = !isMessage && row < 0 && this.#x(shape.until) - x > COLUMN;
      if (shape.step > 0 || item === this.#scene.selected || isWideBar || (matters && full.length < DETAILED_MAX / 3)) {
        full.push(shape);
        continue;
      }
      if (isMessage && !highlighted) {
        const column = x - (x % COLUMN);
        const [top, bottom] = columns.get(column) ?? [lane, lane];
        columns.set(column, [Math.min(top, lane, target), Math.max(bottom, lane, target)]);
        continue;
      }
      const slot =
        2 *
          (isMessage
            ? Math.min(lane, target) * (lanes + 16) + Math.max(lane, target)
            : lane * (lanes + 16) + lanes + row + 1) +
        Number(highlighted);
      if (x < reached[slot]!) continue;
      reached[slot] = x + COLUMN;
      const [, y1, x2, y2] = this.#box(shape);
      this.#rect(
        colorOf(item),
        highlighted ? 1 : 0.5,
        Math.round(x),
        Math.round(y1),
        isMessage ? 1 : Math.round(x2 - x),
        Math.round(y2 - y1),
      );
    }
    for (const [x, [top, bottom]] of columns)
      this.#rect(COLORS.message, DENSE_ALPHA, x, this.#y(top, -1), 1, this.#y(bottom, -1) - this.#y(top, -1));
    return full;
  }

  #shape(shape: Shape): void {
    const g = this.#g;
    const { item } = shape;
    const [x1, y1, x2, y2] = this.#box(shape);
    const highlighted = this.#isHighlighted(shape);
    const dim = !highlighted && (this.#scene.matches ?? this.#scene.recording.violation) !== undefined;
    const color = colorOf(item);
    g.beginPath();
    g.lineWidth = highlighted ? 1.5 : 1;
    if (item.to !== undefined) {
      this.#pen(
        item.end === undefined ? "bad" : highlighted ? "text" : color,
        highlighted ? 0.8 : (dim ? 0.22 : 0.55) * this.#arrowStrength,
      );
      const angle = Math.atan2(y2 - y1, x2 - x1);
      g.moveTo(x1, y1);
      g.lineTo(x2, y2);
      // A cross or an arrowhead.
      for (const turn of item.end === undefined ? [0.8, -0.8, 2.35, -2.35] : [0.45, -0.45]) {
        g.moveTo(x2, y2);
        g.lineTo(x2 - 6 * Math.cos(angle + turn), y2 - 6 * Math.sin(angle + turn));
      }
      g.stroke();
    } else if (item.kind === "fault") {
      this.#rect(color, 0.11, x1, y1, x2 - x1, y2 - y1);
      this.#rect(color, 0.8, x1, y1, 2, y2 - y1);
    } else if (item.end === undefined) {
      this.#pen(color, dim ? 0.35 : 1);
      g.arc(x1, (y1 + y2) / 2, highlighted ? 4.5 : 3, 0, 2 * Math.PI);
      g.fill();
    } else {
      g.roundRect(x1, y1, Math.max(2, x2 - x1 - 1), y2 - y1, 3);
      // An opaque base keeps overlapping bars readable.
      this.#pen("back", 1);
      g.fill();
      this.#pen(color, highlighted ? 0.4 : 0.22);
      g.fill();
      this.#pen(color, 1);
      if (highlighted) g.stroke();
    }
  }

  /** Marks the selected item. */
  #outline(shape: Shape): void {
    const g = this.#g;
    const [x1, y1, x2, y2] = this.#box(shape);
    const { to, end, kind } = shape.item;
    g.beginPath();
    if (to !== undefined) {
      g.moveTo(x1, y1);
      g.lineTo(x2, y2);
    } else if (end === undefined) g.arc(x1, (y1 + y2) / 2, 8, 0, 2 * Math.PI);
    else if (kind === "fault") g.rect(x1, y1 + 2, x2 - x1, y2 - y1 - 3);
    else g.roundRect(x1 - 2, y1 - 2, x2 - x1 + 3, y2 - y1 + 4, 4);
    g.lineWidth = 3;
    this.#pen(SELECTED, 1);
    g.stroke();
  }

  /** The label of a cause, with its number, or of the selected item, in a box next to it. Paints the line to the box; the result paints the box over all lines. */
  #callout(shape: Shape): () => void {
    const g = this.#g;
    const { item, step } = shape;
    const [x1, y1, x2, y2] = this.#box(shape);
    g.font = `600 12px ${FONT}`;
    const room = this.#width - x1 - 48;
    const text = this.#fit(item.label, Math.min(460, room < 150 ? this.#width - GUTTER - 38 : room));
    const indent = step > 0 ? 26 : 6;
    const width = g.measureText(text).width + indent + 6;
    const isSelected = item === this.#scene.selected;
    const isPoint = item.end === undefined;
    const anchor = item.kind === "fault" ? y1 + 11 : (y1 + y2) / 2;
    const left = Math.max(GUTTER + 2, x1 + width + 12 < this.#width ? x1 + (isPoint ? 9 : 4) : x1 - width - 9);
    const offsets =
      isPoint || item.kind === "fault" || left < x1 || x2 - x1 < 12 || x2 - x1 > width + 20
        ? [0, 22, -22, 44, -44]
        : [19, 41, -19, 0, -41];
    if (step === 0) offsets.unshift(22, -22);
    // On a narrow screen the places nearby may all be taken.
    for (let dy = 22; dy < this.#height; dy += 11) offsets.push(dy, -dy);
    const boxes = offsets.map((dy): Box => [left, anchor + dy - 10, left + width, anchor + dy + 10]);
    const box =
      boxes.find((one) => one[1] >= headHeight(this.#scene.layout) && one[3] <= this.#height && this.#reserve(one)) ??
      boxes[0]!;
    this.#callouts.push([box, item]);
    const y = box[1] + 10;
    g.lineWidth = 1.2;
    g.beginPath();
    g.moveTo(x1, anchor);
    g.lineTo(left < x1 ? left + width : left, y);
    this.#pen(colorOf(item), 1);
    g.stroke();
    return () => {
      g.beginPath();
      g.roundRect(left, y - 10, width, 20, 4);
      this.#pen(isSelected ? SELECTED : "back", 1);
      g.fill();
      this.#pen(isSelected ? SELECTED : colorOf(item), 1);
      g.stroke();
      if (step > 0) {
        this.#rect(colorOf(item), 1, left, y - 10, 20, 20);
        this.#text(String(step), left + (step < 10 ? 6 : 2), y, "back");
      }
      this.#text(text, left + indent, y, isSelected ? "back" : "text");
    };
  }

  #label(shape: Shape): void {
    const { item } = shape;
    const [x1, y1, x2, y2] = this.#box(shape);
    const highlighted = this.#isHighlighted(shape);
    const isBar = item.to === undefined && item.end !== undefined && (item.end > item.at || item.kind === "role");
    if (x1 - (this.#labelled.get(item.label) ?? -Infinity) < 120) return;
    // Minor labels appear on zooming in.
    if (isBar ? x2 - x1 < 45 : !highlighted && this.#drawn.length > (item.to === undefined ? 120 : 70)) return;
    this.#g.font = `11px ${FONT}`;
    const text = this.#fit(item.label, isBar ? x2 - x1 - 8 : 340);
    const width = this.#g.measureText(text).width;
    const places: [number, number][] =
      item.to === undefined
        ? [[x1 + 6, item.kind === "fault" ? y1 + 11 : (y1 + y2) / 2]]
        : [0.5, 0.3, 0.7, 0.12].map((part) => [x1 + (x2 - x1) * part + 4, y1 + (y2 - y1) * part]);
    const [x, y] =
      places.find(
        ([left, middle]) =>
          left + width < this.#width && this.#reserve([left - 3, middle - 6, left + width + 2, middle + 6]),
      ) ?? [];
    if (x === undefined || y === undefined) return;
    if (item.to !== undefined) this.#labelled.set(item.label, x1);
    if (!isBar) this.#rect("back", 0.85, x - 1, y - 7, width + 2, 14);
    this.#text(text, x, y, item.kind === "fault" ? colorOf(item) : highlighted || isBar ? "text" : "muted");
  }

  #gutter(): void {
    this.#rect("panel", 1, 0, 0, GUTTER, this.#height);
    this.#g.font = `600 13px ${FONT}`;
    this.#scene.layout.lanes.forEach(({ name }, i) => {
      this.#text(this.#fit(name, GUTTER - 12), 10, this.#y(i, -1), "text");
      this.#rect("line", 1, 0, Math.round(this.#tops[i + 1]!), GUTTER, 1);
    });
  }

  #strip(top: number, marks: readonly [number, string, string][]): void {
    const { strip, axis } = this.#scene.layout;
    const lefts = Array.from({ length: Math.ceil((this.#width - GUTTER) / COLUMN) }, (_, i) => GUTTER + i * COLUMN);
    const periods = lefts.map((x) => [this.#timeAt(x), this.#timeAt(x + COLUMN)] as const);
    this.#g.font = `11px ${FONT}`;
    for (const [i, { title, tone, scale, measure }] of strip.entries()) {
      const y = top + i * STRIP_ROW;
      const base = y + STRIP_ROW - 1;
      this.#rect("panel", 1, 0, y, this.#width, STRIP_ROW);
      for (const [from, until] of this.#scene.recording.strip?.outages ?? []) {
        const left = Math.max(GUTTER, this.#x(axis.position(from)));
        const right = Math.min(this.#width, this.#x(axis.position(until)));
        if (right > left) this.#rect("bad", 0.18, left, y, Math.max(2, right - left), STRIP_ROW);
      }
      this.#rect("line", 1, 0, base, this.#width, 1);
      for (const [at, color] of marks) {
        const x = this.#x(axis.position(at));
        if (x >= GUTTER) this.#rect(color, 1, x - 1, y, 2, STRIP_ROW);
      }
      const values = periods.map((period) => measure(...period));
      const full = scale ?? Math.max(...values);
      for (const [column, value] of values.entries()) {
        const height = Math.ceil(((STRIP_ROW - 2) * value) / full);
        if (value > 0) this.#rect(tone, 0.85, GUTTER + column * COLUMN, base - height, COLUMN, height);
      }
      this.#pen(tone, 1);
      this.#g.fillText(title, 10, base - 3, GUTTER - 12);
    }
  }

  /** A bar of the strip, as an item that can be described and selected. */
  #barAt(x: number, y: number): Item | undefined {
    const row = this.#scene.layout.strip[Math.floor((y - this.#scroll - RULER) / STRIP_ROW)];
    if (row === undefined || x < GUTTER) return undefined;
    const left = x - ((x - GUTTER) % COLUMN);
    const at = this.#timeAt(left);
    const end = this.#timeAt(left + COLUMN);
    const value = row.measure(at, end);
    return value > 0 ? { kind: "event", lane: "", at, label: row.describe(value) } : undefined;
  }

  #ruler(top: number, marks: readonly [number, string, string][]): void {
    const {
      layout: { axis },
      recording,
    } = this.#scene;
    this.#rect("panel", 1, 0, top, this.#width, RULER);
    this.#g.font = `11px ${FONT}`;
    this.#labels.length = 0;
    for (const [at, color, prefix] of marks.toReversed()) {
      const text = prefix + formatTime(at, recording);
      const width = this.#g.measureText(text).width + 12;
      const x = this.#x(axis.position(at)) - width + 1;
      if (!this.#reserve([x, 0, x + width, 1])) continue;
      this.#rect(color, 1, x, top + 4, width, RULER - 4);
      this.#text(text, x + 6, top + 15, "back");
    }
    let previous = "";
    for (let left = GUTTER; left < this.#width; left += TICK_SPACING) {
      const time = roundestBetween(this.#timeAt(left), this.#timeAt(left + TICK_LEEWAY));
      const label = formatTime(time, recording, 6).replace(/\.?0+ s$/, " s");
      const x = this.#x(axis.position(time));
      const right = x + this.#g.measureText(label).width + 6;
      if (time < 0 || label === previous || right > this.#width || !this.#reserve([x, 0, right, 1])) continue;
      previous = label;
      this.#rect("idle", 1, Math.round(x), top + 10, 1, RULER - 10);
      this.#text(label, x + 4, top + 15, "muted");
    }
  }

  #reserve(box: Box): boolean {
    return !this.#labels.some((other) => overlaps(box, other)) && this.#labels.push(box) > 0;
  }
  #fit(label: string, room: number): string {
    const text = label.slice(0, 300);
    const { width } = this.#g.measureText(text);
    return width <= room ? text : `${text.slice(0, Math.max(1, (text.length * room) / width - 2))}…`;
  }
  #pen(color: string, alpha: number): void {
    this.#g.globalAlpha = alpha;
    this.#g.fillStyle = this.#g.strokeStyle = this.#colors[color]!;
  }
  #rect(color: string, alpha: number, x: number, y: number, width: number, height: number): void {
    this.#g.globalAlpha = alpha;
    this.#g.fillStyle = this.#colors[color]!;
    this.#g.fillRect(x, y, width, height);
  }
  #text(text: string, x: number, y: number, color: string): void {
    this.#pen(color, 1);
    this.#g.fillText(text, x, y + 4);
  }
}

export function colorOf({ kind, tone }: Item): string {
  return tone ?? COLORS[kind];
}

function overlaps(a: Box, b: Box): boolean {
  return a[0] <= b[2] && b[0] <= a[2] && a[1] <= b[3] && b[1] <= a[3];
}
