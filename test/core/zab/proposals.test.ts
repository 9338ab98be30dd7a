import { expect, test } from "vitest";
import type { Zxid } from "../../../core/base/zxid.ts";
import { packZxid } from "../../../core/base/zxid.ts";
import { Request } from "../../../core/pipeline/request.ts";
import { OpCode } from "../../../core/protocol/op-codes.ts";
import { QuorumView } from "../../../core/quorum/view.ts";
import { Proposals } from "../../../core/zab/leader/proposals.ts";
import { configFrom } from "../election/members.ts";

const proposals = (text: string): Proposals => new Proposals(new QuorumView(1, configFrom(text)));
function propose(to: Proposals, zxid: Zxid): void {
  const request = Request.internal(OpCode.setData, 0);
  request.zxid = zxid;
  to.add(request, new Uint8Array(0));
}
const THREE = [1, 2, 3].map((id) => `server.${id}=10.0.0.${id}:2888:3888:participant`).join("\n");
const GROUPED = `${THREE}\ngroup.1=1:2:3\nweight.1=1\nweight.2=1\nweight.3=1`;

test("a proposal's quorum follows the weights, and counts each of more than 32 voters", () => {
  const weighted = proposals(GROUPED.replace("weight.1=1", "weight.1=3"));
  const many = proposals(Array.from({ length: 65 }, (_, i) => `server.${i + 1}=a:1:2`).join());
  for (const [pending, needed] of [
    [weighted, 1],
    [many, 33],
  ] as const) {
    propose(pending, packZxid(1, 1));
    for (let id = 1; id < needed; id++) pending.acknowledge(id, packZxid(1, 1));
    expect(pending.takeCommitted()).toBeUndefined();
    pending.acknowledge(needed, packZxid(1, 1));
    expect(pending.takeCommitted()).toBeDefined();
  }
});

test("a reconnected follower's earlier ACKs do not count until it sends them again", () => {
  for (const members of [THREE, GROUPED]) {
    const pending = proposals(`${members}\nversion=0`);
    propose(pending, packZxid(1, 1));
    propose(pending, packZxid(1, 2));
    for (const zxid of [packZxid(1, 1), packZxid(1, 2)]) pending.acknowledge(3, zxid);
    // Server 3 is about to be told to cut both back; the leader's own disk answers meanwhile.
    pending.withdraw(3);
    pending.acknowledge(1, packZxid(1, 1));
    expect(pending.takeCommitted()).toBeUndefined();
    pending.acknowledge(3, packZxid(1, 1));
    expect(pending.takeCommitted()?.request.zxid).toBe(packZxid(1, 1));
    expect(pending.takeCommitted()).toBeUndefined();
    pending.withdraw(9);
    expect(pending.length).toBe(1);
  }
});
