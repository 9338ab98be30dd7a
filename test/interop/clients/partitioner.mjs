// For `vivarium chaos`: a member of a partitioner, or with `check`, a check of what the members have written down.
import assert from "node:assert/strict";
import { appendFileSync, readdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { connect } from "vivarium/connect";
import { Partitioner, Sessions } from "vivarium/recipes";

const { ZOOKEEPER_HOSTS, VIVARIUM_CLIENT, VIVARIUM_CLIENTS, VIVARIUM_CONTROL, VIVARIUM_TOKEN } = process.env;
const ITEMS = ["a", "b", "c", "d", "e", "f", "g"];
process.chdir(process.env.VIVARIUM_RUN_DIR);

async function report(route, section) {
  const headers = { authorization: `Bearer ${VIVARIUM_TOKEN}` };
  const body = JSON.stringify({ client: VIVARIUM_CLIENT, section });
  const response = await fetch(VIVARIUM_CONTROL + route, { method: "POST", headers, body });
  assert(response.ok, await response.text());
}

function takePart() {
  const tokens = {};
  const save = () => {
    writeFileSync(`${VIVARIUM_CLIENT}.tmp`, JSON.stringify(tokens));
    renameSync(`${VIVARIUM_CLIENT}.tmp`, `${VIVARIUM_CLIENT}.json`);
  };
  const work = async (item, { signal, token }) => {
    await report("/enter", item);
    appendFileSync(`${item}.tokens`, `${token}\n`);
    tokens[item] = token;
    save();
    await sleep(600_000, undefined, { signal }).catch(() => {});
    delete tokens[item];
    save();
    await report("/leave", item);
  };
  const onError = (error) => {
    if (error.code === "CONNECTIONLOSS") return;
    console.error(error);
    process.exit(1);
  };
  save();
  const sessions = new Sessions((carried) => connect(ZOOKEEPER_HOSTS, carried), { onError });
  void new Partitioner(sessions, "/shards", ITEMS, work, { onError });
}

/** The shares are even, and each item's owner has the greatest token that was ever given for it. */
function check() {
  const files = readdirSync(".").filter((name) => name.endsWith(".json"));
  const shares = files.map((name) => Object.entries(JSON.parse(readFileSync(name, "utf8"))));
  const sizes = shares.map(({ length }) => length);
  assert.equal(shares.length, Number(VIVARIUM_CLIENTS));
  assert(Math.max(...sizes) - Math.min(...sizes) <= 1, `the shares are ${sizes.join()}`);
  const greatest = (item) => Math.max(...readFileSync(`${item}.tokens`, "utf8").split("\n").map(Number));
  assert.deepEqual(
    shares.flat().sort(([a], [b]) => a.localeCompare(b)),
    ITEMS.map((item) => [item, greatest(item)]),
  );
}

async function checkSoon() {
  for (let attempts = 100; ; await sleep(200)) {
    try {
      return check();
    } catch (error) {
      if (--attempts === 0) throw error;
    }
  }
}

if (process.argv[2] === "check") await checkSoon();
else takePart();
