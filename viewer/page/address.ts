/**
 * The page's state, which the URL fragment mirrors so that a link or a reload restores it. The values are untrusted.
 * A change takes effect at once, so a handler never starts from the state of an earlier render.
 */
import { useLayoutEffect, useState } from "preact/hooks";

/** These say what is simulated. The Back button undoes a change of them, but not a pan. */
const DRAFT_KEYS = ["scenario", "seed", "bugs", "heal"] as const;
type SelectionKey = "run" | "event" | "at";
type ViewKey = "view" | "hide" | "axis" | "search" | "theme" | "tab" | "impact" | "table" | "rows";
export type Address = { readonly [key in (typeof DRAFT_KEYS)[number] | SelectionKey | ViewKey]?: string | undefined };

/** Browsers limit how often the URL may change. So it follows a pan, and a long series of changes, after a pause. */
const PAUSE_MS = 150;
const WRITES_MAX = 50;
const WRITES_PERIOD_MS = 30_000;

const read = (): Address => Object.fromEntries(new URLSearchParams(location.hash.slice(1)));
const format = (address: Address): string =>
  `#${new URLSearchParams(Object.entries(address).filter((entry): entry is [string, string] => entry[1] !== undefined))}`;

let current = read();
let onChange: (address: Address) => void = () => {};
let timer: ReturnType<typeof setTimeout> | undefined;
/** The times of the latest writes. */
let writes: number[] = [];

addEventListener("hashchange", () => {
  clearTimeout(timer);
  onChange((current = read()));
});

export function currentAddress(): Address {
  return current;
}

export function update(change: Address): void {
  onChange((current = { ...current, ...change }));
  clearTimeout(timer);
  writes = writes.filter((at) => at > performance.now() - WRITES_PERIOD_MS);
  const isPan = Object.keys(change).every((key) => key === "view");
  if (isPan || writes.length >= WRITES_MAX) timer = setTimeout(write, PAUSE_MS);
  else write();
}

function write(): void {
  const before = read();
  writes.push(performance.now());
  const isEdit = DRAFT_KEYS.some((key) => before[key] !== current[key]);
  history[isEdit ? "pushState" : "replaceState"](null, "", format(current));
}

/** For the page's root. */
export function useAddress(): Address {
  const [address, setAddress] = useState(current);
  useLayoutEffect(() => void (onChange = setAddress), []);
  return address;
}
