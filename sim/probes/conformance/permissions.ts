/** Checks which permission each request needs, alone and in a multi. Apache's server passes it too. */
import { Code } from "../../../core/protocol/codes.ts";
import { Perms } from "../../../core/protocol/data.ts";
import { OpCode, opName } from "../../../core/protocol/op-codes.ts";
import { expectBytes, expectEqual } from "../expect.ts";
import type { Field } from "../jute.ts";
import { MULTI_END, OPEN_ACL, jute, multiPart, restOf } from "../jute.ts";
import type { Testbed } from "./testbed.ts";

const { READ, WRITE, CREATE, DELETE, ADMIN, ALL } = Perms;
const { multi, multiRead } = OpCode;

/** Any of `perms` on /p admits the request. `within` is the kind of multi that can hold it. setACL opens /p, so it is last. */
const REQUESTS: readonly (readonly [perms: number, type: number, body: (p: string) => Field, within?: number])[] = [
  [READ, OpCode.exists, (p) => [p, false]],
  [READ, OpCode.getData, (p) => [p, false], multiRead],
  [READ, OpCode.getChildren, (p) => [p, false], multiRead],
  [READ, OpCode.getChildren2, (p) => [p, false]],
  [READ, OpCode.getAllChildrenNumber, (p) => p],
  [READ | ADMIN, OpCode.getACL, (p) => p],
  [READ, OpCode.check, (p) => [p, -1], multi],
  [WRITE, OpCode.setData, (p) => [p, "", -1], multi],
  [CREATE, OpCode.create, (p) => [`${p}/s`, "", OPEN_ACL, 2], multi],
  [CREATE, OpCode.create2, (p) => [`${p}/e`, "", OPEN_ACL, 1]],
  [CREATE, OpCode.createContainer, (p) => [`${p}/c`, "", OPEN_ACL, 4]],
  [CREATE, OpCode.createTTL, (p) => [`${p}/t`, "", OPEN_ACL, 5, 60_000n]],
  [DELETE, OpCode.delete, (p) => [`${p}/a`, -1]],
  [ADMIN, OpCode.setACL, (p) => [p, OPEN_ACL, -1]],
];

export function probePermissions(bed: Testbed): void {
  const client = bed.session();
  for (const granted of [0, ALL, ...[READ, WRITE, CREATE, DELETE, ADMIN].flatMap((one) => [one, ALL - one])]) {
    const path = `/p${granted}`;
    // The entry of another identity grants nothing, whichever comes first.
    const acl = [
      2,
      bed.shuffled([
        [granted, "world", "anyone"],
        [ALL, "ip", "192.0.2.1"],
      ]),
    ];
    for (const created of [path, `${path}/a`]) client.call({ op: "create", path: created });
    client.callRaw(OpCode.setACL, [path, acl, -1]);
    for (const [perms, type, body, within] of REQUESTS) {
      const code = granted & perms ? Code.OK : Code.NOAUTH;
      if (within !== undefined) {
        const r = client.callRaw(within, [multiPart(type, body(path)), MULTI_END]);
        const [, , found] = [r.int(), r.boolean(), r.int()];
        expectEqual(`the code of ${opName(type)} in a multi, with the permissions ${granted}`, found, code);
      }
      if (type === OpCode.check) continue;
      const reply = client.callRaw(type, body(path), code);
      if (type === OpCode.getACL && code === Code.OK)
        expectBytes(`the ACL of ${path}`, restOf(reply).subarray(0, jute(acl).length), jute(acl));
    }
  }
}
