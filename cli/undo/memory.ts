/** Limits that follow from the size of the heap. V8 aborts the process when the heap is full, so they are checked ahead. */
import { getHeapStatistics } from "node:v8";

const HEAP_BYTES = getHeapStatistics().heap_size_limit;

/** A line is in memory several times while it is decoded. V8 has no string of twice the upper bound. */
export const LINE_LENGTH_MAX: number = Math.min(Math.floor(HEAP_BYTES / 16), 2 ** 28);
/** The rest is for the young generation, the program and the current line. The data of nodes is outside the heap. */
export const NODES_BYTES_MAX: number = HEAP_BYTES * 0.7;
