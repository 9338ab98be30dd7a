/** Scenario files: what is written is read again, and what is wrong is named. */
import { expect, test } from "vitest";
import { readScenario, runScenario, scenario as scenarioOf } from "../../../sim/index.ts";

test("a scenario file may begin with a byte-order mark", () => {
  expect(readScenario('\uFEFF{"seed": 2}').seed).toBe(2);
});

test.each<[string, string | RegExp]>([
  ["{", "this is not JSON"],
  ['{\n  "name": "mine"\n  "seed": 2\n}', /^this is not JSON: line 3, column 3: comma expected/],
  [
    '{"faults": [{"when": {"at": 1}, "fault": {"kind": "flood"}}]}',
    "faults.0.fault.kind: expected a kind of fault: crash",
  ],
  [
    '{"faults": [{"when": {"at": -1}, "fault": {"kind": "heal"}}]}',
    "faults.0.when.at: expected a time that is not before 0",
  ],
  ['{"faults": [{"when": {"at": 1}, "fault": {"kind": "stop", "host": "server9"}}]}', "faults.0: there is no server9"],
  ['{"clients": [{"steps": [{"at": 1, "op": "creat"}]}]}', "clients.0.steps.0.op: expected one of create, delete"],
  [
    '{"clients": [{"steps": [{"at": 1, "op": "reconnect", "to": "server7"}]}]}',
    "clients.0.steps.0: there is no server7",
  ],
  [
    '{"clients": [{"steps": [{"at": 1, "op": "reconnect", "to": "client1"}]}]}',
    "clients.0.steps.0: there is no client1; there are server1, server2, server3",
  ],
  [
    '{"clients": [{"steps": [{"at": 1, "op": "delete", "path": "/a", "version": 4294967296}]}]}',
    "clients.0.steps.0.version: expected a number of 32 bits",
  ],
  [
    '{"faults": [{"when": {"at": 1}, "fault": {"kind": "twin", "host": "server1", "id": 4, "lasts": 5}}]}',
    "faults.0.fault.id: no server has the id 4; expected 1 to 3",
  ],
  ['{"config": {"tickTime": "fast"}}', "config: expected tickTime to be a number"],
  ['{"config": {"tickTime": 0}}', "config: expected tickTime to be 1 or more"],
  ['{"config": {"snapshotCompression": "zip"}}', "config: expected snapshotCompression to be one of none, gz, snappy"],
  ['{"config": {"tickTme": 100}}', "config.tickTme: there is no such key; there are tickTime, "],
  ['{"calm": 5}', "calm: there is no such key; there are name, about, seed, "],
  ['{"faults": [{"when": {"at": 1}}]}', "faults.0.fault: is missing"],
  [
    '{"calmAt": 900, "faults": [{"when": {"at": 900}, "fault": {"kind": "heal"}}]}',
    'faults.0.when.at: all faults heal at 900 ms; use an earlier time or a later "calmAt"',
  ],
  [
    '{"clients": [{"steps": [{"at": 80000, "op": "create", "path": "/a"}]}]}',
    'clients.0.steps.0.at: clients must finish by 63000 ms; use an earlier time or a later "calmAt"',
  ],
  [
    '{"clients": [{}], "faults": [{"when": {"process": "client1", "nth": 1, "logs": "a"}, "fault": {"kind": "heal"}}]}',
    "faults.0.when.logs: clients of scenarios log nothing; processes of vivarium/testing do",
  ],
  ['{"limits": {"turnWork": 1}}', "expected 128 or more"],
  ['{"weights": [0, 0, 0]}', "expected a voter with a weight above 0"],
  ['{"seed": 1.5}', "seed: expected a whole number"],
  ["[]", "expected { … } with name, about, "],
  ['{"clients": [[]]}', "clients.0: expected { … } with sessionTimeout, "],
  ['{"config": []}', "config: expected { … } with settings"],
  ['{"config": {"tickTime": 3e9}}', "config: expected tickTime to be 60000 or less"],
  ['{"config": {"tickTime": 1.5}}', "config: expected tickTime to be a whole number"],
  ['{"ensemble": {"maxConcurrentDiffSyncs": 0}}', "ensemble: expected maxConcurrentDiffSyncs to be 1 or more"],
  ['{"network": {"latency": [0, 5000000000]}}', "network.latency: expected [least, most], from 0 to 60000000"],
  ['{"clocks": [{"timerSlack": 1e15}]}', "clocks.0.timerSlack: expected 60000000 or less"],
  ['{"calmAt": 1e15}', "calmAt: expected 86400000 or less"],
  [
    '{"clients": [{"steps": [{"at": 1, "op": "create", "path": "/a", "data": 1e15}]}]}',
    "clients.0.steps.0.data: expected 16777216 or less",
  ],
])("the invalid scenario %s is refused with a reason", (text, reason) => {
  expect(() => readScenario(text)).toThrow(reason);
});

test("a scenario whose root ACL forbids creating nodes causes no false violation", () => {
  const steps = [{ at: 500, op: "setACL", path: "/", acl: "read" }] as const;
  expect(runScenario(scenarioOf({ clients: [{ steps }, {}] })).violation).toBeUndefined();
});
