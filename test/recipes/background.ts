/** Each recipe that runs in the background, behind one interface. */
import * as recipes from "../../recipes/index.ts";

export const text = (data) => (data ? new TextDecoder().decode(data) : undefined);

const put = async (zk, path, data) => {
  if (await zk.exists(path)) await zk.setData(path, data);
  else await zk.create(path, data, { recursive: true });
};
const ownerOf = async (zk, path) => (await zk.exists(path))?.ephemeralOwner;

/**
 * Each starts a recipe below /app. `use(other, value)` makes a change, with the client `other` if the recipe only reads,
 * and resolves when the change shows.
 */
export const BACKGROUND = {
  PersistentNode({ sessions, onError }) {
    const recipe = new recipes.PersistentNode(sessions, "/app/node", "", { onError });
    return { recipe, use: (_, value) => recipe.setData(value) };
  },
  GroupMember({ sessions, onError, callback, until }) {
    const recipe = new recipes.GroupMember(sessions, "/app/group", "ann", "", { onError, onChange: callback });
    const use = async (other, value) => {
      await recipe.setData(value);
      await put(other, "/app/group/bob", value);
      await until(() => text(recipe.members.get("bob")) === value);
    };
    return { recipe, use };
  },
  RegisteredService({ sessions, onError, until }) {
    const recipe = new recipes.RegisteredService(sessions, "/app", { name: "api", id: "ann" }, { onError });
    const use = async (other) => {
      await recipe.ready();
      await until(async () => (await ownerOf(other, "/app/api/ann")) === sessions.newest.session.id);
    };
    return { recipe, use };
  },
  Services({ sessions, onError, callback, until }) {
    const recipe = new recipes.Services(sessions, "/app", { onError, onChange: callback });
    const use = async (other, value) => {
      await put(other, "/app/api/bob", JSON.stringify({ name: "api", id: "bob", address: value }));
      await until(() => recipe.instances("api")[0]?.address === value);
    };
    return { recipe, use };
  },
  TreeCache({ sessions, onError, callback, until }) {
    const recipe = new recipes.TreeCache(sessions, "/app", { onError, onChange: callback });
    const use = async (other, value) => {
      await put(other, "/app/node", value);
      await until(() => text(recipe.get("/app/node")?.data) === value);
    };
    return { recipe, use };
  },
  SharedValue({ sessions, onError, callback, until }) {
    const recipe = new recipes.SharedValue(sessions, "/app/value", "", { onError, onChange: callback });
    const use = async (other, value) => {
      await until(() => other.exists("/app/value"));
      await other.setData("/app/value", value);
      await until(() => text(recipe.value) === value);
    };
    return { recipe, use };
  },
  LeaderLatch({ sessions, onError, callback, until }) {
    const recipe = new recipes.LeaderLatch(sessions, "/app", { onError, onElected: callback });
    const use = async (other) => {
      await (await recipe.elected()).release();
      await until(async () => other.exists((await recipe.elected()).path));
    };
    return { recipe, use };
  },
  Partitioner({ sessions, onError, callback, until }) {
    let latest;
    // The partitioner awaits its work, so that must end even if the callback never settles.
    const work = (item, claim) => {
      latest = item;
      return Promise.race([callback(claim), new Promise((resolve) => (claim.signal.onabort = resolve))]);
    };
    const recipe = new recipes.Partitioner(sessions, "/app", [], work, { onError });
    const use = async (_, value) => {
      recipe.setItems([value]);
      await until(() => latest === value);
    };
    return { recipe, use };
  },
  LeaderElection({ sessions, onError, until }) {
    const election = new recipes.LeaderElection(sessions, "/app", { onError });
    const stop = new AbortController();
    let term, running;
    const run = () =>
      (running ??= election
        .run((each) => (term = each).ended({ signal: stop.signal }).then(() => each.signal.throwIfAborted()), {
          signal: stop.signal,
        })
        .catch((error) => {
          running = undefined;
          // A server's refusal ends the run visibly, and the next use starts another.
          if (!stop.signal.aborted && error.code !== "NOAUTH") throw error;
        }));
    const use = (other) => (run(), until(() => term?.held && other.exists(term.path)));
    return { recipe: { close: () => (stop.abort(), running) }, use };
  },
};
