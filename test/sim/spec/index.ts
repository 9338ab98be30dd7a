export { SEARCHES, WALKS } from "./bounds.ts";
export { ACTIONS } from "./model.ts";
export { exhaust, walk } from "./search.ts";
