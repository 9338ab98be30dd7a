/** Applies the restores of a history to a model, while its caller applies the txns between them. */
import type { TreeModel } from "../../model/tree-model.ts";
import type { Restored } from "./txns.ts";

export class RestoredModel {
  readonly #model: TreeModel;
  readonly #restored: readonly Restored[];
  readonly #backups: Map<number, TreeModel> = new Map();
  #applied = 0;

  constructor(model: TreeModel, restored: readonly Restored[] = []) {
    this.#model = model;
    this.#restored = restored;
  }

  /** Saves the states that were backed up before the zxid `next`, and applies the restores before it. */
  advanceTo(next: number, beforeRestore?: (zxid: number) => void): void {
    for (;;) {
      const restore = this.#restored[this.#applied];
      const limit = Math.min(next, restore?.zxid ?? Infinity);
      for (const { backup } of this.#restored)
        if (backup < limit && !this.#backups.has(backup)) this.#backups.set(backup, this.#model.clone());
      if (restore === undefined || restore.zxid > next) return;
      beforeRestore?.(restore.zxid);
      this.#model.restore(this.#backups.get(restore.backup)!, restore.zxid);
      this.#applied++;
    }
  }
}
