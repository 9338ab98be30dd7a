/**
 * A persistent queue whose versions share their elements, so each version takes constant memory. Two versions are the
 * same object exactly if they hold equal elements after equally many dequeues.
 */
import { mix } from "../configurations.ts";
import type { Value } from "../values.ts";
import { shortTexts } from "./short-texts.ts";

/** An element, linked to those that were enqueued before it. */
class Cell {
  readonly value: Value;
  /** Equal exactly for equal values. */
  readonly valueId: number;
  /** Counts from 1. The cell at 0 holds no element. */
  readonly position: number;
  readonly previous: Cell;
  /** An earlier cell, chosen so that `at` takes logarithmic time (a skew-binary jump pointer). */
  readonly #jump: Cell;

  constructor(value: Value, valueId: number, previous?: Cell) {
    this.value = value;
    this.valueId = valueId;
    this.position = previous === undefined ? 0 : previous.position + 1;
    this.previous = previous ?? this;
    this.#jump = previous === undefined ? this : previous.#nextJump();
  }

  get hash(): number {
    return mix(mix(this.position) + this.valueId);
  }

  at(position: number): Cell {
    if (position === this.position) return this;
    return (this.#jump.position >= position ? this.#jump : this.previous).at(position);
  }

  #nextJump(): Cell {
    const near = this.#jump;
    const far = near.#jump;
    return this.position - near.position === near.position - far.position ? far : this;
  }
}

/** The interning tables that all versions of one queue share. */
interface Family {
  readonly textOf: (value: Value) => string;
  readonly valueIds: Map<string, number>;
  /** By hash. After a collision, a version takes the next free number. */
  readonly versions: Map<number, SharedQueue>;
}

export class SharedQueue {
  readonly #family: Family;
  readonly #last: Cell;
  readonly #dequeued: number;
  readonly #hash: number;

  private constructor(family: Family, last: Cell, dequeued: number, hash: number) {
    this.#family = family;
    this.#last = last;
    this.#dequeued = dequeued;
    this.#hash = hash;
  }

  static of(values: readonly Value[]): SharedQueue {
    let queue = new SharedQueue(
      { textOf: shortTexts(), valueIds: new Map(), versions: new Map() },
      new Cell(null, 0),
      0,
      0,
    );
    for (const value of values) queue = queue.with(value);
    return queue;
  }

  /** Null if the queue is empty. */
  get first(): Value {
    return this.#firstCell()?.value ?? null;
  }

  with(value: Value): SharedQueue {
    const { textOf, valueIds } = this.#family;
    const text = textOf(value);
    const valueId = valueIds.get(text) ?? valueIds.size;
    valueIds.set(text, valueId);
    const last = new Cell(value, valueId, this.#last);
    return this.#version(last, this.#dequeued, this.#hash ^ last.hash);
  }

  withoutFirst(): SharedQueue {
    const first = this.#firstCell();
    return first === undefined ? this : this.#version(this.#last, first.position, this.#hash ^ first.hash);
  }

  toArray(): Value[] {
    const values: Value[] = [];
    for (let cell = this.#last; cell.position > this.#dequeued; cell = cell.previous) values.push(cell.value);
    return values.reverse();
  }

  #firstCell(): Cell | undefined {
    return this.#last.position > this.#dequeued ? this.#last.at(this.#dequeued + 1) : undefined;
  }

  #version(last: Cell, dequeued: number, hash: number): SharedQueue {
    const { versions } = this.#family;
    let slot = hash ^ mix(dequeued);
    for (let known = versions.get(slot); known !== undefined; known = versions.get(++slot)) {
      if (known.#equals(last, dequeued)) return known;
    }
    const version = new SharedQueue(this.#family, last, dequeued, hash);
    versions.set(slot, version);
    return version;
  }

  /** An equal hash is not enough: a collision could make a wrong history pass. */
  #equals(last: Cell, dequeued: number): boolean {
    if (dequeued !== this.#dequeued || last.position !== this.#last.position) return false;
    let own = this.#last;
    for (let other = last; other !== own && other.position > dequeued; other = other.previous) {
      if (other.valueId !== own.valueId) return false;
      own = own.previous;
    }
    return true;
  }
}
