/** Tests a tree large enough for its tables to grow and its memory to be reused, after each kind of recovery. */
import { Reader } from "../../../core/jute/reader.ts";
import { readMultiResponse } from "../../../core/protocol/multi.ts";
import { OpCode } from "../../../core/protocol/op-codes.ts";
import { pick } from "../../base/random.ts";
import { bytesOf } from "../../workload/encode.ts";
import type { MultiStep } from "../../workload/steps.ts";
import { ProbeFailure, expectBytes, expectEqual } from "../expect.ts";
import type { Testbed } from "./testbed.ts";

export function probeBulk(bed: Testbed): void {
  const { prng } = bed;
  const lengths = new Map<string, number>();
  const drawLength = (): number =>
    prng.chance(1, 100) ? 16_380 + prng.below(10) : prng.below(pick(prng, [9, 9, 70, 300]));
  const drawChange = (): MultiStep => {
    const i = prng.below(100);
    const path = `/${i % 10 === 0 ? "é木".repeat(i) : "n"}${i}`;
    if (lengths.has(path) && prng.chance(1, 2) && lengths.delete(path)) return { op: "delete", path };
    const op = lengths.has(path) ? "setData" : "create";
    return { op, path, data: lengths.set(path, drawLength()).get(path)! };
  };
  let client = bed.session();
  // The four-letter word `hash` reports the digest of every 128th zxid.
  const txns = 140;
  for (let i = 0; i < txns; i++) client.send({ op: "multi", ops: [drawChange(), drawChange()] });
  for (let i = 0; i < txns; i++) client.expectReply("a multi");
  const zxid = client.zxid - (client.zxid % 128);
  if (bed.baseline.digestEnabled === true) {
    const digest = new Reader(bed.truth.payloads.get(zxid)!.subarray(-8)).int64();
    expectEqual("the last line of hash", bed.word("hash").split("\n").at(-2), `${zxid.toString(16)}: ${digest}`);
  }
  for (const source of ["memory", "the log", "a snapshot"]) {
    if (source !== "memory") bed.restart();
    client = bed.session();
    const results = readMultiResponse(client.call({ op: "multiRead", paths: [...lengths.keys()] }));
    for (const [i, [path, length]] of [...lengths].entries()) {
      const result = results?.[i];
      if (result?.type !== OpCode.getData || result.data === null)
        throw new ProbeFailure(`${path} from ${source} has no data`);
      expectBytes(`${path} from ${source}`, result.data, bytesOf(length)!);
    }
    expectEqual("the number of nodes", client.call({ op: "getAllChildrenNumber", path: "/" }).int(), lengths.size + 3);
  }
}
