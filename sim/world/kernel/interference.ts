/** What a fault can do to the traffic of a link, to a process or to a disk. */
// prettier-ignore
export type InterferenceKind =
  | "blocked" | "impaired" | "lost" | "garbled" | "refused"
  | "slow event" | "late close" | "late dial" | "late disk"
  | "slow disk" | "disk fault" | "disk full" | "disk replaced" | "corrupted";

/** Counts each time that a fault changes what the world does. No server or client reads the counts. */
export class Interference {
  /** Called for each, before a host sees it. It must only read. */
  onNoted: ((kind: InterferenceKind, subject: string) => void) | undefined;
  readonly #counts = new Map<InterferenceKind, Map<string, number>>();

  /** `subject`: a host or a link (`from>to`), and after a space any further detail. */
  note(kind: InterferenceKind, subject: string): void {
    let counts = this.#counts.get(kind);
    if (counts === undefined) this.#counts.set(kind, (counts = new Map()));
    counts.set(subject, (counts.get(subject) ?? 0) + 1);
    this.onNoted?.(kind, subject);
  }

  /** Returns a function that says whether there has been such an interference since this call. */
  watch(kind: InterferenceKind, subject: string): () => boolean {
    const count = (): number => this.#counts.get(kind)?.get(subject) ?? 0;
    const before = count();
    return () => count() > before;
  }
}
