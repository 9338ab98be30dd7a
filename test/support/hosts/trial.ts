/** One execution of a program on one host: its actors, the rules that concern both of them, and its result. */
import type { CloseCause } from "../../../core/actor.ts";
import type { End } from "./end.ts";
import { Monitor } from "./monitor.ts";
import type { Connection, Name, Program } from "./program.ts";
import { has, hasShortLimit, NAMES, neverWaits, peerOf, runOf } from "./program.ts";
import type { Role, Surroundings } from "./scripted-actor.ts";
import { ScriptedActor } from "./scripted-actor.ts";

/** What the contract decides of one connection. A field is missing where the hosts have a choice. */
export interface Result {
  readonly kind: "open to choice" | "refused" | "discarded" | "delivered";
  readonly causes?: readonly (CloseCause | undefined)[];
  readonly received?: number;
}

type Host = Omit<Surroundings, "program" | "check">;

export class Trial {
  readonly violations: string[] = [];
  readonly #program: Program;
  readonly #host: Host;
  readonly #runs: Record<Name, ScriptedActor[]> = { ann: [], bob: [] };

  constructor(program: Program, host: Host) {
    this.#program = program;
    this.#host = host;
  }

  boot(name: Name): Monitor {
    const check = (holds: boolean, rule: string): void => {
      if (!holds) this.violations.push(`${name}: ${rule}`);
    };
    const actor = new ScriptedActor(name, { ...this.#host, program: this.#program, check }, this.#runs[name].at(-1));
    this.#runs[name].push(actor);
    return new Monitor(actor, check);
  }

  /** The events that the contract still promises. */
  get unfinished(): string[] {
    const ofActors = NAMES.flatMap((name) =>
      (this.#runs[name].at(-1)?.unfinished ?? ["its start"]).map((what) => `${name} waits for ${what}`),
    );
    const unaccepted = this.#program.connections.flatMap((connection, index) => {
      const isDue = this.#isUndisturbed(connection) && this.#endOf(index, "dialler")?.wasConnected === true;
      return isDue && this.#endOf(index, "listener") === undefined ? [`connection ${index} is not accepted`] : [];
    });
    return [...ofActors, ...unaccepted];
  }

  /** Call it once, at the end. Adds to {@link violations}. */
  conclude(): Result[] {
    // A violation ends a real run early.
    if (this.violations.length > 0) return [];
    this.violations.push(...this.unfinished);
    return this.#program.connections.map((connection, index) => {
      const dialler = this.#endOf(index, "dialler");
      const listener = this.#endOf(index, "listener");
      if (dialler === undefined) throw new Error(`connection ${index} was not dialled: ${this.violations.join("; ")}`);
      if (listener !== undefined) {
        this.#checkStream(`connection ${index}, from its dialler`, connection, dialler, listener);
        this.#checkStream(`connection ${index}, from its listener`, connection, listener, dialler);
      }
      return this.#resultOf(connection, dialler, listener);
    });
  }

  #checkStream(stream: string, connection: Connection, sender: End, receiver: End): void {
    const { sent } = sender;
    const { received, cause } = receiver;
    const report = (rule: string): void =>
      void this.violations.push(`${rule}: ${stream}: ${received} of ${sent} bytes, and the cause ${cause}`);
    if (received > sent) report("rules 4 and 6");
    if (!sender.wasConnected && received > 0) report("rule 8, before onConnected");
    const mustArrive = this.#isUndisturbed(connection) && sender.wasConnected && !receiver.hasClosed;
    if (mustArrive && (received !== sent || cause !== "peer")) report("rule 8");
  }

  /** Its kind depends only on the program. */
  #resultOf(connection: Connection, dialler: End, listener: End | undefined): Result {
    const diallerCloses = has(connection.dialler, "close");
    if (connection.to === "closedPort") {
      const isDecided = !diallerCloses && this.#isDiallerLast(connection);
      return isDecided ? { kind: "refused", causes: [dialler.cause] } : { kind: "open to choice" };
    }
    if (!this.#isUndisturbed(connection) || (diallerCloses && has(connection.listener, "close")))
      return { kind: "open to choice" };
    if (diallerCloses && connection.dialler.steps.every(neverWaits))
      return { kind: "discarded", causes: [dialler.cause], received: listener?.received ?? 0 };
    if (diallerCloses && !has(connection.dialler, "awaitConnected")) return { kind: "open to choice" };
    const causes = [dialler.cause, listener?.cause];
    // The number of acknowledgements depends on the chunks.
    if (connection[diallerCloses ? "dialler" : "listener"].acknowledges) return { kind: "delivered", causes };
    return { kind: "delivered", causes, received: (diallerCloses ? listener : dialler)?.received ?? 0 };
  }

  /** Neither a restart nor the limit of a close can end it. */
  #isUndisturbed(connection: Connection): boolean {
    if (hasShortLimit(connection.dialler) || hasShortLimit(connection.listener)) return false;
    return this.#isDiallerLast(connection) && this.#program.restarts[peerOf(connection.from)] === undefined;
  }
  #isDiallerLast(connection: Connection): boolean {
    return this.#program.restarts[connection.from] === undefined || runOf(this.#program, connection) === 2;
  }

  #endOf(index: number, role: Role): End | undefined {
    const runs = Object.values(this.#runs).flat();
    return runs.map(({ ends }) => ends[role].get(index)).find((end) => end !== undefined);
  }
}
