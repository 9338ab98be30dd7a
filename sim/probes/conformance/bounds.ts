/** Tests xids, sizes, epochs and versions at their bounds. A run cannot count up to those, so it edits the files. */
import { adler32 } from "../../../core/base/checksums.ts";
import { encodeUtf8 } from "../../../core/jute/utf8.ts";
import { Code } from "../../../core/protocol/codes.ts";
import { readStat } from "../../../core/protocol/data.ts";
import { readReplyHeader } from "../../../core/protocol/headers.ts";
import { OpCode } from "../../../core/protocol/op-codes.ts";
import type { Request } from "../../workload/steps.ts";
import { expectEqual, expectThat } from "../expect.ts";
import { jute, sized } from "../jute.ts";
import type { Testbed } from "./testbed.ts";
import { SETTLING } from "./testbed.ts";

const INT_MAX = 2 ** 31 - 1;
const INT_MIN = -(2 ** 31);

export function probeBounds(bed: Testbed): void {
  for (const part of [xids, sizes, versions, epochs]) part(bed);
}

function xids(bed: Testbed): void {
  const client = bed.session(bed.followers[0]);
  const sent = [INT_MAX - 1, INT_MAX, INT_MIN, 0, 1, 1];
  for (const xid of sent) client.sendBytes(sized(xid, OpCode.setData, "/", null, -1));
  for (const expected of sent) {
    const { xid, err } = readReplyHeader(client.frame(`the write with xid ${expected}`));
    expectEqual("the xid and the code of a reply", `${xid} ${err}`, `${expected} 0`);
  }
}

/** Each of these txns is longer than a request may be. One follower gets them in its synchronization. */
function sizes(bed: Testbed): void {
  const config = { juteMaxBuffer: 1000 };
  bed.restart(config);
  bed.stop(bed.followers[1]!);
  const client = bed.session(bed.followers[0]);
  // A create has 47 bytes beside its path and its data.
  const room = config.juteMaxBuffer - 47;
  client.call({ op: "create", path: "/a", data: room - 2 });
  for (const mode of ["persistentSequential", "ephemeralSequential", "ephemeral"] as const)
    client.call({ op: "create", path: "/".padEnd(room, "p"), mode });
  client.closeSession();
  bed.ensemble.start();
  bed.awaitServing();
  for (const source of ["the leader", "the log", "a snapshot"]) {
    if (source !== "the leader") bed.restart(config);
    for (const name of bed.ensemble.names) {
      const nodes = bed.session(name).call({ op: "getAllChildrenNumber", path: "/" }).int();
      expectEqual(`the nodes that ${name} has from ${source}`, nodes, 5);
    }
  }
}

/** A version wraps like Java's int. Without a digest, each of these txns ends with the version that it sets. */
function versions(bed: Testbed): void {
  if (bed.baseline.digestEnabled === true) return;
  const setData: Request = { op: "setData", path: "/a" };
  const setAcl: Request = { op: "setACL", path: "/a", acl: "open" };
  const create: Request = { op: "create", path: "/a/", mode: "persistentSequential" };
  bed.restart();
  let client = bed.session();
  const zxids = [setData, setAcl, create].map((request) => client.call(request) && client.zxid);
  bed.host.wait(SETTLING);
  editFiles(bed, () => {
    const { name } = bed.files("log").at(-1)!;
    const log = bed.read(name);
    let end = log.length;
    for (const zxid of zxids.toReversed()) {
      const txn = jute(bed.truth.payloads.get(zxid)!.subarray(0, -4), INT_MAX - 1);
      const entry = jute(BigInt(adler32(txn)), sized(txn), Uint8Array.of(0x42));
      log.set(entry, (end -= entry.length));
    }
    bed.disk.put(name, log);
  });
  bed.restart();
  client = bed.session();
  for (const version of [INT_MAX - 1, INT_MAX, INT_MIN]) {
    client.call({ ...setData, version: 0 }, Code.BADVERSION);
    expectEqual("the version", readStat(client.call({ ...setData, version })).version, (version + 1) | 0);
    expectEqual("the aversion", readStat(client.call({ ...setAcl, version })).aversion, (version + 1) | 0);
    if (version > 0) expectEqual("the sequential node", client.call(create).string(), `/a/${version}`);
  }
}

/** File names get another digit, and zxids another byte. */
function epochs(bed: Testbed): void {
  let path = "";
  for (const epoch of [0xff, 0xf_ffff]) {
    if (bed.truth.epochOf(bed.server, "acceptedEpoch") > epoch) continue;
    editFiles(bed, () => bed.disk.put("data/version-2/acceptedEpoch", encodeUtf8(String(epoch))));
    bed.restart();
    const client = bed.session();
    path += "/e";
    client.call({ op: "create", path });
    expectThat(`the epoch is above ${epoch}`, client.zxid > (epoch + 1) * 2 ** 32);
  }
}

/** Stops all servers, and calls `edit` with each as the server under test. */
function editFiles(bed: Testbed, edit: () => void): void {
  bed.stop(...bed.ensemble.names);
  for (const name of bed.ensemble.names) {
    bed.server = name;
    edit();
    bed.truth.reread(name, true);
  }
}
