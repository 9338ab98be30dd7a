/** Adds an item to a recording's items, which are in order of time. */
import type { Item } from "../recording.ts";

/** The item follows the others of its time. */
export function insertInOrder(items: Item[], item: Item): Item {
  items.splice(items.findLastIndex(({ at }) => at <= item.at) + 1, 0, item);
  return item;
}
