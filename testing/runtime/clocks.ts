/** The less common ways to read a clock: `Intl`, `Temporal`, performance marks and the machine's uptime. */
import os from "node:os";
import { patch, wrap } from "./patch.ts";
import { running } from "./process-actor.ts";

export function installClocks(): void {
  installIntl();
  patch(os, "uptime", (process) => process.readClock("now") / 1000);
  wrap(performance, "mark", (process, real, [name, options]) =>
    real(name, { startTime: process.readClock("now"), ...(options as object) }),
  );
  wrap(performance, "measure", (process, real, args) => {
    const [name, start, end] = args;
    const options = typeof start === "string" ? { start } : ((start ?? {}) as object);
    const isOpen = end === undefined && !("end" in options) && !("duration" in options);
    return isOpen ? real(name, { ...options, end: process.readClock("now") }) : real(...args);
  });
  // Some builds of Node 26 lack it.
  if (typeof Temporal !== "undefined") installTemporal();
}

/** Without a date argument, a formatter reads the current time. */
function installIntl(): void {
  const { prototype } = Intl.DateTimeFormat;
  const orNow = (date: unknown): unknown => (date === undefined ? running()?.readClock("wall") : date);
  const format = Object.getOwnPropertyDescriptor(prototype, "format")!;
  const formats = new WeakMap<object, (date?: unknown) => string>();
  Object.defineProperty(prototype, "format", {
    ...format,
    get(this: object) {
      const real = format.get!.call(this) as (date: unknown) => string;
      if (!formats.has(real)) formats.set(real, (date) => real(orNow(date)));
      return formats.get(real);
    },
  });
  wrap(prototype, "formatToParts", (_process, real, [date]) => real(orNow(date)));
}

function installTemporal(): void {
  const { Now, Instant } = Temporal;
  wrap(Now, "instant", (process) => Instant.fromEpochMilliseconds(process.readClock("wall")));
  const views: Record<string, (zoned: Temporal.ZonedDateTime) => unknown> = {
    zonedDateTimeISO: (zoned) => zoned,
    plainDateTimeISO: (zoned) => zoned.toPlainDateTime(),
    plainDateISO: (zoned) => zoned.toPlainDate(),
    plainTimeISO: (zoned) => zoned.toPlainTime(),
  };
  for (const [name, view] of Object.entries(views)) {
    wrap(Now, name, (process, _real, [zone = Now.timeZoneId()]) =>
      view(Instant.fromEpochMilliseconds(process.readClock("wall")).toZonedDateTimeISO(zone as Temporal.TimeZoneLike)),
    );
  }
}
