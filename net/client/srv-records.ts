/** The SRV look-ups of one client, and the last answer for each name. */
import dns from "node:dns";
import { hasNodesResolveSrv } from "./node-resolver.ts";

type Records = readonly dns.SrvRecord[];

/** Milliseconds after which an attempt uses an SRV record's last answer. A later answer serves the next attempt. */
const SRV_WAIT = 500;

export const withoutDot = (name: string): string => name.replace(/\.$/, "");

export class SrvRecords {
  readonly #resolve: (name: string) => Promise<Records>;
  readonly #last = new Map<string, Records>();
  /** One for each look-up in progress, because those of Node's shared resolver cannot be cancelled alone. */
  readonly #resolvers = new Set<dns.promises.Resolver>();

  constructor(resolve: ((name: string) => Promise<Records>) | undefined) {
    this.#resolve = resolve ?? ((name) => this.#query(name));
  }

  async of(name: string): Promise<Records> {
    await new Promise((proceed, fail) => {
      const isKnown = this.#last.has(name);
      if (isKnown) setTimeout(proceed, SRV_WAIT).unref();
      this.#refresh(name).then(proceed, isKnown ? proceed : fail);
    });
    return this.#last.get(name)!;
  }

  /** A look-up that goes on would keep the process alive. */
  close(): void {
    for (const resolver of this.#resolvers) resolver.cancel();
  }

  async #refresh(name: string): Promise<void> {
    // The target "." says that there is no such service.
    const usable = (await this.#resolve(name)).filter((one) => withoutDot(one.name) !== "" && one.port > 0);
    if (usable.length === 0) throw new Error(`${name} has no SRV record`);
    this.#last.set(name, usable);
  }

  async #query(name: string): Promise<Records> {
    // A cache or a stub of the application still applies.
    if (!hasNodesResolveSrv()) return dns.promises.resolveSrv(name);
    const resolver = new dns.promises.Resolver();
    // The application may have set other servers than the system's.
    const servers = dns.promises.getServers();
    if (servers.join() !== resolver.getServers().join()) resolver.setServers(servers);
    this.#resolvers.add(resolver);
    try {
      return await resolver.resolveSrv(name);
    } catch (thrown) {
      const error = thrown as NodeJS.ErrnoException;
      if ((error.code === dns.NOTFOUND || error.code === dns.NODATA) && !name.endsWith("."))
        error.message += "; search domains do not apply to an SRV name, so check that this is its full name";
      throw error;
    } finally {
      this.#resolvers.delete(resolver);
    }
  }
}
