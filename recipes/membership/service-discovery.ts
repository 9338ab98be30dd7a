/** Service discovery, compatible with Curator's x-discovery. */
import type { Acl, NodeData } from "../../core/client/index.ts";
import type { AcquireOptions } from "../base/require.ts";
import { childPath, parentPath } from "../base/paths.ts";
import { PersistentNode } from "./persistent-node.ts";
import { Reporter } from "./reporter.ts";
import { callbackOf, nameOf, textOf } from "../base/require.ts";
import { copyOfInstance, decodeInstance, encodeInstance } from "./service-instance.ts";
import type { ServiceInstance } from "./service-instance.ts";
import type { Sessions } from "../sessions/sessions.ts";
import { TreeCache } from "../caches/tree-cache.ts";
import type { KeepAliveOptions } from "../sessions/keep-alive.ts";
import { requireOptionNames } from "../../core/client/errors.ts";
import { warnOfUnknownOptions } from "../../core/client/options.ts";
import { warnOnce } from "../../core/client/options.ts";

/** Options of a {@link RegisteredService}. */
export interface DiscoveryOptions extends KeepAliveOptions {
  /** The ACL of the nodes that the recipe creates. Default: `OPEN_ACL_UNSAFE`. */
  readonly acl?: readonly Acl[] | undefined;
}

/** The fields of an instance to register. `id` defaults to a new UUID, and the other optional fields to null. */
export type Registration = Pick<ServiceInstance, "name"> & {
  readonly [Key in "id" | "address" | "port" | "sslPort" | "payload" | "uriSpec"]?: ServiceInstance[Key] | undefined;
};

const REGISTRATION = {
  name: true,
  id: true,
  address: true,
  port: true,
  sslPort: true,
  payload: true,
  uriSpec: true,
} as const;

/** Options of {@link Services}. */
export interface ServicesOptions extends KeepAliveOptions {
  /**
   * Called with a service's instances when one is added, removed or changed. From 100 instances on, one call may cover
   * several changes.
   */
  readonly onChange?: ((name: string, instances: ServiceInstance[]) => void) | undefined;
}

/**
 * Registers an instance for Curator's x-discovery, and keeps it registered across sessions with a {@link
 * PersistentNode}. If the process dies, the instance stays listed until its session expires.
 */
export class RegisteredService implements AsyncDisposable {
  /** The registered record, with defaults filled in. */
  readonly instance: ServiceInstance;
  readonly #node: PersistentNode;

  /** `path` is the parent of all services. Throws a TypeError if the id has a slash or the payload is an array. */
  constructor(sessions: Sessions, path: string, registration: Registration, options: DiscoveryOptions = {}) {
    requireOptionNames("RegisteredService", options, { acl: true, onError: true });
    // A record that was read from ZooKeeper may have fields of other clients.
    warnOfUnknownOptions("A service's registration", registration, REGISTRATION);
    const { id: givenId = crypto.randomUUID(), address = null, port = null, sslPort = null } = registration;
    const { payload = null, uriSpec = null } = registration;
    if (`${registration.name ?? ""}` === "") throw new TypeError("a registration needs the name of its service");
    const name = textOf("a service's name", registration.name);
    const id = nameOf("an instance's id", givenId);
    for (const [field, value] of Object.entries({ port, sslPort }))
      if (value !== null && !Number.isInteger(value))
        warnOnce(`The "${field}" of a service's registration should be an integer.`);
    // Curator cannot read it, and then finds no other instance of the service either.
    if (Array.isArray(payload)) throw new TypeError("a payload cannot be an array: wrap it in an object");
    const registrationTimeUTC = Date.now();
    const serviceType = "DYNAMIC";
    this.instance = { name, id, address, port, sslPort, payload, registrationTimeUTC, serviceType, uriSpec };
    const node = childPath(childPath(path, name), id);
    this.#node = new PersistentNode(sessions, node, encodeInstance(this.instance), {
      acl: options.acl,
      onError: callbackOf("RegisteredService", options, "onError"),
    });
  }

  /** Resolves when the instance's node exists. Waits and rejects as {@link PersistentNode.ready}. */
  ready(options?: AcquireOptions): Promise<void> {
    return this.#node.ready(options);
  }

  /** Unregisters the instance. Resolves and rejects as {@link PersistentNode.close}. */
  close(options?: AcquireOptions): Promise<void> {
    return this.#node.close(options);
  }

  /** Calls `close`, for `await using`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

/**
 * The services under a path, kept in a {@link TreeCache}. Disabled instances and other nodes are skipped.
 *
 * `onChange` receives the whole list. If the list has 100 entries or more, one call may report several changes.
 */
export class Services implements AsyncDisposable {
  readonly #cache: TreeCache;
  readonly #path: string;
  /** By service, and then by path. */
  readonly #instances: Map<string, Map<string, ServiceInstance>> = new Map();
  readonly #reporter: Reporter;

  /** `path`: the parent of all services. */
  constructor(sessions: Sessions, path: string, options: ServicesOptions = {}) {
    requireOptionNames("Services", options, { onError: true, onChange: true });
    this.#path = path;
    const onError = callbackOf("Services", options, "onError");
    const onChange = callbackOf("Services", options, "onChange");
    const sizeOf = (name: string): number => this.#instances.get(name)?.size ?? 0;
    this.#reporter = new Reporter(onError, sizeOf, (name) => onChange?.(name, this.instances(name)));
    this.#cache = new TreeCache(sessions, path, { onError, onChange: (changed, node) => this.#update(changed, node) });
  }

  /** The names of services that have or had instances. A name with a slash is listed while it has instances. */
  get names(): string[] {
    return [...new Set([...this.#cache.children(this.#path), ...this.#instances.keys()])];
  }

  /** Copies of the cached instances of a service; empty for an unknown name. */
  instances(name: string | number): ServiceInstance[] {
    return Array.from(this.#instances.get(String(name))?.values() ?? [], copyOfInstance);
  }

  /** Resolves when all instances have been read and reported, as {@link TreeCache.ready}. Rejects with the signal's reason. */
  async ready(options?: AcquireOptions): Promise<void> {
    await this.#cache.ready(options);
    this.#reporter.flush();
  }

  /** Stops following changes. The cached instances stay readable. */
  close(options?: AcquireOptions): Promise<void> {
    this.#reporter.flush();
    return this.#cache.close(options);
  }

  /** Calls `close`, for `await using`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #update(path: string, node: NodeData | undefined): void {
    if (path === this.#path) return;
    const start = childPath(this.#path, "").length;
    const name = parentPath(path).slice(start);
    if (name === "") return this.#reporter.changed(path.slice(start));
    const instances = this.#instances.get(name) ?? new Map<string, ServiceInstance>();
    const instance = node && decodeInstance(node.data);
    if (instance !== undefined) this.#instances.set(name, instances.set(path, instance));
    else if (!instances.delete(path)) return;
    if (instances.size === 0) this.#instances.delete(name);
    this.#reporter.changed(name);
  }
}
