/** A client of the simulator on real TCP: the same actor, which takes the same steps and writes down what it hears. */
import type { SimClient } from "../sim/workload/client.ts";
import type { Program } from "../sim/workload/program.ts";
import { LocalHost } from "./local-host.ts";

export class RealClient extends LocalHost {
  readonly client: SimClient;

  constructor(name: string, client: SimClient) {
    super(name, () => client);
    this.client = client;
  }

  /** Does something else from now on. */
  play(program: Program): void {
    this.client.setProgram(program);
    this.run((cx) => this.client.wake(cx));
  }
}
