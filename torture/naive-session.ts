/** Wrappers that give a correct client library a known bug. */
import type { Adapter } from "./adapter.ts";
import type { SessionOptions, Session, Watch } from "./session.ts";

export function withConnect(client: Adapter, connect: Adapter["connect"]): Adapter {
  return { name: `a naive ${client.name}`, connect, recipes: client.recipes };
}

export function sessionWith(session: Session, changes: Partial<Session>): Session {
  return {
    create: (path, data, mode) => session.create(path, data, mode),
    get: (path, watch) => session.get(path, watch),
    exists: (path, watch) => session.exists(path, watch),
    children: (path, watch) => session.children(path, watch),
    set: (path, data, version) => session.set(path, data, version),
    delete: (path, version) => session.delete(path, version),
    ...(session.sync && { sync: (path: string) => session.sync!(path) }),
    close: () => session.close(),
    ...changes,
  };
}

/** Never reports an expiry. Apache's clients learn of one only from a server, so not while they cannot connect. */
export function withoutExpiryReport(client: Adapter): Adapter {
  return withConnect(client, (env, options) =>
    client.connect(env, { ...options, onState: (state) => void (state !== "lost" && options.onState?.(state)) }),
  );
}

/** Servers drop a connection's watches when it closes, and this library does not set them again. */
export function withoutWatchRestore(client: Adapter): Adapter {
  return withConnect(client, async (env, options) => {
    let connection = 0;
    const onState: SessionOptions["onState"] = (state) => {
      if (state === "suspended") connection++;
      options.onState?.(state);
    };
    const ofConnection = (watch: Watch | undefined): Watch | undefined => {
      const own = connection;
      return watch && (() => void (own === connection && watch()));
    };
    const session = await client.connect(env, { ...options, onState });
    return sessionWith(session, {
      get: (path, watch) => session.get(path, ofConnection(watch)),
      exists: (path, watch) => session.exists(path, ofConnection(watch)),
      children: (path, watch) => session.children(path, ofConnection(watch)),
    });
  });
}
