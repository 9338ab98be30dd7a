/**
 * The space-time diagram of a run, a canvas with one horizontal lane for each host. Dragging pans, the wheel zooms, a
 * click selects an event, and hovering describes it.
 */
import type { VNode } from "preact";
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import type { Item } from "../recording.ts";
import { formatTime } from "../recording.ts";
import type { Span } from "./layout.ts";
import { describe, panned, zoomed } from "./layout.ts";
import type { Scene } from "./paint.ts";
import { Frame, GUTTER, headHeight, minimumHeight } from "./paint.ts";

interface Props extends Scene {
  readonly onSpan: (span: Span) => void;
  readonly onSelect: (at: number, item?: Item) => void;
}

export function Diagram(props: Props): VNode {
  const { layout, span, recording, selected, onSpan, onSelect } = props;
  const outer = useRef<HTMLDivElement>(null);
  const canvas = useRef<HTMLCanvasElement>(null);
  const frame = useRef<Frame | undefined>(undefined);
  const drag = useRef<{ x: number; y: number; span: Span; scroll: number; moved: boolean } | undefined>(undefined);
  const clicked = useRef<Item | undefined>(undefined);
  const [hover, setHover] = useState<{ item: Item; x: number; y: number }>();
  const [viewport, setViewport] = useState({ width: 0, height: 0, scroll: 0 });
  const { width, scroll } = viewport;
  const height = Math.max(viewport.height, minimumHeight(layout));
  const measure = (): void => {
    const { clientWidth, clientHeight, scrollTop } = outer.current!;
    setViewport({ width: clientWidth, height: clientHeight, scroll: scrollTop });
  };
  useLayoutEffect(() => {
    const observer = new ResizeObserver(measure);
    observer.observe(outer.current!);
    return () => observer.disconnect();
  }, []);
  useLayoutEffect(() => {
    if (width === 0) return;
    const g = canvas.current!.getContext("2d", { alpha: false })!;
    g.setTransform(devicePixelRatio, 0, 0, devicePixelRatio, 0, 0);
    frame.current = new Frame(g, props, width, height);
    frame.current.paint(scroll);
  }, [props, viewport]);
  // With many lanes, scroll to the selected event, or else to the last event that caused the violation.
  useEffect(() => {
    const isClicked = selected !== undefined && selected === clicked.current;
    clicked.current = undefined;
    if (isClicked) return;
    const item = selected ?? layout.shapes.findLast(({ step }) => step > 0)?.item;
    const top = item && frame.current?.topOf(item);
    if (top !== undefined && (top < scroll + headHeight(layout) || top > scroll + viewport.height - 120))
      outer.current!.scrollTop = top - headHeight(layout) - 54;
  }, [selected ?? recording, width > 0]);

  const fractionAt = (x: number): number => (x - GUTTER) / (width - GUTTER);
  const onMove = ({ clientX, clientY, offsetX, offsetY }: PointerEvent): void => {
    const start = drag.current;
    const item = start ? undefined : frame.current?.itemAt(offsetX, offsetY);
    setHover(item && { item, x: clientX, y: clientY });
    if (start === undefined || !(start.moved ||= Math.hypot(clientX - start.x, clientY - start.y) > 3)) return;
    outer.current!.scrollTop = start.scroll + start.y - clientY;
    onSpan(panned(start.span, fractionAt(start.x) - fractionAt(clientX)));
  };
  const onUp = ({ offsetX, offsetY }: PointerEvent): void => {
    const wasClick = drag.current?.moved === false;
    drag.current = undefined;
    if (!wasClick) return;
    const item = frame.current?.itemAt(offsetX, offsetY);
    clicked.current = item;
    const time = layout.axis.time(panned(span, fractionAt(offsetX))[0]);
    onSelect(item ? Math.max(item.at, Math.min(time, item.end ?? item.at)) : time, item);
  };
  const onWheel = (event: WheelEvent): void => {
    // Over the lane names, the wheel scrolls.
    if (event.offsetX < GUTTER) return;
    event.preventDefault();
    const { deltaX, deltaY } = event;
    onSpan(
      Math.abs(deltaX) > Math.abs(deltaY)
        ? panned(span, deltaX / width)
        : zoomed(span, Math.exp(deltaY / 400), fractionAt(event.offsetX)),
    );
  };
  return (
    <div class="diagram" ref={outer} onScroll={measure}>
      <canvas
        ref={canvas}
        role="img"
        aria-label="Space-time diagram of the run. The panels below list its events."
        width={Math.round(width * devicePixelRatio)}
        height={Math.round(height * devicePixelRatio)}
        style={{ width: `${width}px`, height: `${height}px` }}
        onPointerDown={({ clientX: x, clientY: y, pointerId }) => {
          canvas.current!.setPointerCapture(pointerId);
          drag.current = { x, y, span, scroll, moved: false };
        }}
        onPointerMove={onMove}
        onPointerUp={onUp}
        onPointerCancel={() => (drag.current = undefined)}
        onPointerLeave={() => setHover(undefined)}
        onWheel={onWheel}
      />
      {hover && (
        <div
          role="tooltip"
          style={{ left: `${Math.max(0, Math.min(hover.x + 12, width - 380))}px`, top: `${hover.y + 16}px` }}
        >
          {describe(hover.item)}
          <time>
            {formatTime(hover.item.at, recording, 6)}
            {hover.item.end !== undefined && ` to ${formatTime(hover.item.end, recording, 6)}`}
          </time>
        </div>
      )}
    </div>
  );
}
