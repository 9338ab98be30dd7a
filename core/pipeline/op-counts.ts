/** Counts the requests that a server has answered, by type, for the metrics `op_count_*` of Apache 3.10. */
import { OpCode } from "../protocol/op-codes.ts";

/** The types of request behind the last part of each metric's name. */
export const COUNTED_OPS: Readonly<Record<string, readonly OpCode[]>> = {
  add_watch: [OpCode.addWatch],
  check: [OpCode.check],
  check_watches: [OpCode.checkWatches],
  close_session: [OpCode.closeSession],
  create: [OpCode.create, OpCode.create2, OpCode.createContainer, OpCode.createTTL],
  create_session: [OpCode.createSession],
  delete: [OpCode.delete],
  exists: [OpCode.exists],
  get_acl: [OpCode.getACL],
  get_all_children_number: [OpCode.getAllChildrenNumber],
  get_children: [OpCode.getChildren, OpCode.getChildren2],
  get_data: [OpCode.getData],
  get_ephemerals: [OpCode.getEphemerals],
  multi: [OpCode.multi],
  multi_read: [OpCode.multiRead],
  ping: [OpCode.ping],
  reconfig: [OpCode.reconfig],
  remove_watches: [OpCode.removeWatches],
  set_acl: [OpCode.setACL],
  set_data: [OpCode.setData],
  set_watches: [OpCode.setWatches, OpCode.setWatches2],
  sync: [OpCode.sync],
  who_am_i: [OpCode.whoAmI],
};

/** The op codes, the negative ones included, differ in these bits. So a request costs no look-up by name. */
const SLOT_MASK = 127;

export class OpCounts {
  readonly #counts = new Float64Array(SLOT_MASK + 1);

  add(type: number): void {
    this.#counts[type & SLOT_MASK]!++;
  }

  sumOf(types: readonly OpCode[]): number {
    return types.reduce((sum: number, type) => sum + this.#counts[type & SLOT_MASK]!, 0);
  }

  reset(): void {
    this.#counts.fill(0);
  }
}
