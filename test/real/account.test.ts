import { expect, test } from "vitest";
import { accountOf } from "../../real/account.ts";
import { withoutStall } from "../../real/chaos/attempts.ts";
import { DEFAULTS } from "../../real/chaos/schedule.ts";
import { Untested } from "../../real/chaos/untested.ts";

const servers = ["server1", "server2", "server3"];
const CUT = { kind: "cut", from: "client1", to: "server1", how: "reset" };
const KILL = { kind: "crash", host: "server3", down: 100 };
const EXPIRE = { kind: "expire", host: "client1" };
const apart = (host) => ({ kind: "partition", groups: [[host], servers.filter((one) => one !== host)], lasts: 3000 });

/** The fault strikes at 1000 ms. The session of client1 has a timeout of 2000 ms. */
function run(fault, { heard = [0], closedAt, expiredAt, ...more }) {
  const facts = {
    servers,
    silenceLimit: 1200,
    calmAt: 60_000,
    faults: fault ? [{ fault }] : [],
    strikes: new Map(fault ? [[0, { at: 1000, resolved: [fault], hadEffect: true }]] : []),
    sessions: new Map([[1n, { client: "client1", timeout: 2000, heard, closedAt }]]),
    closed: new Map(expiredAt ? [[1n, expiredAt]] : []),
    healthy: [{ from: 0, to: Infinity }],
    losses: [],
    delays: [],
    drops: [],
    stays: [],
    ...more,
  };
  return { ...facts, account: accountOf(facts), outputs: new Map([["client1", ""]]), schedule: DEFAULTS };
}
const election = (at) => ({ losses: [{ kind: "election", at, host: "server3" }] });
const SILENCE = { drops: [2500], delays: [{ at: 1100, until: 2400, server: "server1", client: "client1" }] };
const SLOW_RESTART = {
  healthy: [
    { from: 0, to: 1010 },
    { from: 9500, to: Infinity },
  ],
};

test.each([
  ["an election without a fault", undefined, election(1010), [null]],
  ["an election after a kill", KILL, election(1010), [0]],
  ["an election before a kill", KILL, election(900), [null]],
  ["an election long after a kill", KILL, election(9000), [null]],
  ["an election before a killed server is back", KILL, { ...election(9000), ...SLOW_RESTART }, [0]],
  ["an election while the leader is cut off", apart("server3"), election(2200), [0]],
  ["an election while a client is cut off", apart("client1"), election(2200), [null]],
  ["the expiry of a client that is cut off", apart("client1"), { expiredAt: 3000 }, [0]],
  ["the expiry of a silent client", apart("client2"), { expiredAt: 3000, heard: [0, 900, 2950] }, ["client"]],
  ["the expiry of a session that is abandoned after a reset", CUT, { expiredAt: 3000 }, ["client"]],
  ["the expiry of a client that has kept sending", CUT, { expiredAt: 3000, heard: [0, 1900] }, [null]],
  ["a closed session", undefined, { expiredAt: 3000, closedAt: 2990 }, []],
  ["a silent server", CUT, SILENCE, [null]],
  [
    "a short wait that a reset ends",
    CUT,
    { drops: [1010], delays: [{ ...SILENCE.delays[0], at: 600, until: 1010, isShort: true }] },
    [],
  ],
  ["silence behind a partition", apart("client1"), SILENCE, []],
  ["a late proxy, just before the run ends", KILL, { delays: [{ at: 1000, until: 1700 }], calmAt: 1800 }, [null]],
  ["a delay that ends no connection", undefined, { ...SILENCE, drops: [500, 9000] }, []],
  ["an expiry that takes long", EXPIRE, { expiredAt: 9000 }, [0]],
])("the cause of %s", (_, fault, facts, causes) => {
  expect(run(fault, facts).account.incidents.map(({ cause }) => cause)).toEqual(causes);
});

const stay = (lasted, more?) => ({ client: "client1", section: "s", at: 1000, lasted, sessions: [1n], ...more });

test.each([
  ["a short section", 200, EXPIRE, stay(200), /after 200 ms.*for 4000 ms/],
  [
    "a short section in a pause",
    200,
    { kind: "pause", host: "client1", lasts: 3000 },
    stay(3100, { isExcused: true }),
    /for 4000/,
  ],
  ["a long section that its holder leaves in time", 4000, EXPIRE, stay(10), /^$/],
  [
    "a long section while an earlier session expires",
    4000,
    EXPIRE,
    stay(4000, { at: 1500, sessions: [2n] }),
    /--faults expire/,
  ],
  ["a holder that stays without a rival", 4000, EXPIRE, stay(4000), /after its session had expired/],
  ["a command that restarts too late", 4000, { ...KILL, host: "client1" }, stay(1), /Raise --session-timeout/],
])("the warning for %s", (_, usual, fault, faulted, warning) => {
  const untested = new Untested(DEFAULTS);
  untested.add(run(undefined, { stays: [stay(usual)] }));
  untested.add(run(fault, { stays: [faulted], expiredAt: 3000 }));
  expect([...untested.warnings()].join()).toMatch(warning);
});

test("a long stay does not vouch for a short one that was cut off, and a replay alone gets only a note", () => {
  const untested = new Untested(DEFAULTS);
  untested.add(run(EXPIRE, { stays: [stay(100)] }));
  expect([[...untested.warnings()], [...untested.notes()][0]]).toEqual([[], expect.stringContaining("only if")]);
  untested.add(run(undefined, { stays: [stay(100), stay(4000, { at: 2000 })] }));
  expect([...untested.warnings()].join()).toContain("left after 100 ms");
});

test("a failure after a stall is repeated, unless it is an overlap, and lasting stalls give no verdict", async () => {
  const failed = (facts, invariant = "command failed") => ({ ...run(undefined, facts), failure: { invariant } });
  const [stalled, starved] = [failed(election(1)), failed({ expiredAt: 3000 })];
  const overlap = failed(election(1), "mutual exclusion is violated");
  const verdictOf = (...outcomes) => withoutStall(async () => outcomes.shift());
  expect(await verdictOf(stalled, starved, stalled)).toBe(starved);
  expect(await verdictOf(overlap, stalled)).toBe(overlap);
  await expect(withoutStall(async () => stalled)).rejects.toThrow(/too busy.*--session-timeout 6000/);
});
