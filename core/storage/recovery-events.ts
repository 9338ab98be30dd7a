/**
 * Every change of a member's recovery state (recovery-state.ts). The server and the enumeration of its tests both go
 * through {@link stateAfter}. An event has no effects: its caller writes the files and begins the elections.
 */
import type { MemoryState, RecoveryState, StoredState } from "./recovery-state.ts";
import { INTACT, NOTHING_STORED } from "./recovery-state.ts";

/** The one variable that holds a member's {@link RecoveryState}. */
export class RecoveryCell {
  #state: RecoveryState;

  constructor(stored: StoredState = NOTHING_STORED) {
    this.#state = { stored, memory: INTACT };
  }

  get stored(): StoredState {
    return this.#state.stored;
  }

  get memory(): MemoryState {
    return this.#state.memory;
  }

  update(memory: Partial<MemoryState>): void {
    this.#state = changed(this.#state, { memory });
  }

  store(stored: Partial<StoredState>): void {
    this.#state = changed(this.#state, { stored });
  }
}

interface Change {
  readonly stored?: Partial<StoredState>;
  readonly memory?: Partial<MemoryState>;
}

function changed(state: RecoveryState, { stored, memory }: Change): RecoveryState {
  return {
    stored: stored === undefined ? state.stored : { ...state.stored, ...stored },
    memory: memory === undefined ? state.memory : { ...state.memory, ...memory },
  };
}
