/** Runs one of the simulator's clients on real TCP. It takes the same steps and records the same history. */
import type { SimClient } from "../sim/workload/client.ts";
import type { Program } from "../sim/workload/program.ts";
import { LocalHost } from "./local-host.ts";

export class RealClient extends LocalHost {
  readonly client: SimClient;

  constructor(name: string, client: SimClient) {
    super(name, () => client);
    this.client = client;
  }

  play(program: Program): void {
    this.client.setProgram(program);
    this.run((cx) => this.client.wake(cx));
  }
}
