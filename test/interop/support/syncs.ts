import { expect } from "vitest";
import { OPEN_ACL_UNSAFE } from "../../../core/protocol/data.ts";
import { OpCode } from "../../../core/protocol/op-codes.ts";
import type { Member } from "./ensemble.ts";
import { RawClient } from "./raw-client.ts";

/** Each member answers the requests for which our leader asks a quorum. No write is in flight that could confirm them. */
export async function expectSyncsAndRefusals(members: readonly Member[]): Promise<void> {
  const writer = await RawClient.connect(members[0]!.clientPort);
  for (const { id, clientPort } of members) {
    const path = `/synced${id}`;
    const reader = await RawClient.connect(clientPort);
    await writer.ask({ type: OpCode.create, path, data: "", acl: OPEN_ACL_UNSAFE, flags: 0 });
    const pair = () => [
      reader.send({ type: OpCode.sync, path }),
      reader.send({ type: OpCode.exists, path, watch: false }),
    ];
    const replies = await Promise.all(Array.from({ length: 50 }, pair).flat());
    expect(new Set(replies.map((reply) => reply?.err))).toEqual(new Set([0]));
    await reader.closeSession();
    await expect(RawClient.connect(clientPort, 30_000, reader.session)).rejects.toThrow("the session has expired");
  }
  await writer.closeSession();
}
