import { expect, test } from "vitest";
import type { Zxid } from "../../../core/base/zxid.ts";
import { DEFAULT_ENSEMBLE_CONFIG, DEFAULT_SERVER_CONFIG } from "../../../core/config.ts";
import { DiskRunner } from "../../../core/storage/disk-runner.ts";
import { NO_BUGS } from "../../../core/mutants.ts";
import { Membership } from "../../../core/server/membership.ts";
import { emptyTree } from "../../../core/storage/empty-tree.ts";
import { NO_FACTS } from "../../../core/actor.ts";
import { Outbox } from "../../../core/outbox.ts";
import { decodeUtf8, encodeUtf8 } from "../../../core/jute/utf8.ts";
import { CONFIG_PATH } from "../../../core/tree/paths.ts";

test("a logged but uncommitted reconfig stays pending, and is in the tree that is sent to learners", () => {
  const line = (id: number): string => `server.${id}=server${id}:2888:3888:participant;server${id}:2181`;
  const members = [line(1), line(2), line(3), "version=100000000"].join("\n");
  const ensemble = { ...DEFAULT_ENSEMBLE_CONFIG, members };
  const config = { ...DEFAULT_SERVER_CONFIG, serverId: 1, reconfigEnabled: true, ensemble };
  const membership = new Membership(config, new DiskRunner(), NO_BUGS);
  const tree = emptyTree(config);
  const changed = [line(3), line(4), line(5), "version=100000004"].join("\n");
  tree.fillConfig(encodeUtf8(changed), 0x1_0000_0004 as Zxid, 0);
  const cx = new Outbox(NO_FACTS, () => 0);
  cx.begin(0, 0);
  membership.onRecovered(cx, tree);
  expect(membership.view.lastSeen.version).toBe(0x1_0000_0004);
  const data = tree.data(tree.find(CONFIG_PATH))!;
  expect(decodeUtf8(data, 0, data.length)).toBe(changed);
});
