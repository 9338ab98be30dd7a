/** Client libraries that make mistakes: another library, with some of its calls changed. */
import type { Adapter, SessionOptions, Session, Watch } from "./adapter.ts";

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

/** Servers forget a connection's watches with the connection, and this library does not set them again. */
export function forgetfulOfWatches(client: Adapter): Adapter {
  return withConnect(client, async (its, asked) => {
    let connection = 0;
    const onState: SessionOptions["onState"] = (state) => {
      if (state === "suspended") connection++;
      asked.onState?.(state);
    };
    const ofConnection = (watch: Watch | undefined): Watch | undefined => {
      const own = connection;
      return watch && (() => void (own === connection && watch()));
    };
    const session = await client.connect(its, { ...asked, onState });
    return sessionWith(session, {
      get: (path, watch) => session.get(path, ofConnection(watch)),
      exists: (path, watch) => session.exists(path, ofConnection(watch)),
      children: (path, watch) => session.children(path, ofConnection(watch)),
    });
  });
}
