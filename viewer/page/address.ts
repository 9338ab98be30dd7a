/** Keeps the page's state in the URL fragment, so that a link or a reload restores it. The values are untrusted. */
import { useEffect, useState } from "preact/hooks";

export type Address = {
  readonly [key in "at" | "view" | "hide" | "axis" | "search" | "theme" | "tab" | "scenario" | "bugs"]?:
    | string
    | undefined;
};
export type Update = (change: Address) => void;

/** Browsers limit how often the address may change. */
const WRITE_DELAY_MS = 150;

const read = (): Address => Object.fromEntries(new URLSearchParams(location.hash.slice(1)));
const format = (address: Address): string =>
  `#${new URLSearchParams(Object.entries(address).filter((entry): entry is [string, string] => entry[1] !== undefined))}`;

export function useAddress(): readonly [Address, Update] {
  const [address, setAddress] = useState(read);
  useEffect(() => addEventListener("hashchange", () => setAddress(read())), []);
  useEffect(() => {
    const before = location.hash;
    const timer = setTimeout(() => {
      if (location.hash !== before) return;
      // The Back button undoes a rerun of the simulation, but not a pan.
      const isRerun = read().scenario !== address.scenario || read().bugs !== address.bugs;
      history[isRerun ? "pushState" : "replaceState"](null, "", format(address));
    }, WRITE_DELAY_MS);
    return () => clearTimeout(timer);
  }, [address]);
  return [address, (change) => setAddress((before) => ({ ...before, ...change }))];
}
