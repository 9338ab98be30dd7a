/** podman with runc, on an image store of its own. */
import { Process } from "../../interop/support/processes.ts";
import type { Host } from "../network/hosts.ts";
import { execute } from "../network/isolated.ts";

/** Containers keep this process's resource limits, and their cgroups are below its own. */
const LIMITS = ["--ulimit=host", "--cgroups=no-conmon", "--cgroup-parent=."];

export class Podman {
  readonly #options: readonly string[];

  constructor(store: string) {
    const storage = [`--root=${store}/root`, `--runroot=${store}/run`];
    this.#options = [...storage, "--runtime=runc", "--cgroup-manager=cgroupfs", "--events-backend=none"];
  }

  /** Starts a container on the host's network. The process ends with the container's exit code. */
  run(name: string, host: Host, args: readonly string[]): Process {
    const own = ["--rm", "--pull=never", `--name=${name}`, `--network=ns:/run/netns/${host.name}`];
    return new Process("podman", [...this.#options, "run", ...own, ...LIMITS, ...args]);
  }

  execute(...args: readonly string[]): Promise<string> {
    return execute(["podman", ...this.#options, ...args]);
  }
}
