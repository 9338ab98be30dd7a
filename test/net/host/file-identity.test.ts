import { expect, test } from "vitest";
import { FileIdentities } from "../../../net/host/file-identity.ts";

const stat = ([ino, birth, changed, size = 1]) => {
  const [birthtimeNs, ctimeNs] = [BigInt(birth), BigInt(changed)];
  return { ino: BigInt(ino), size: BigInt(size), birthtimeNs, ctimeNs, mtimeNs: ctimeNs };
};

test.each([
  ["has grown", [7, 10, 20], [7, 10, 30, 2], false],
  ["has grown, where its birth is its last change", [7, 20, 20], [7, 30, 30, 2], false],
  ["has been given an earlier birth", [7, 10, 20], [7, 5, 30], false],
  ["has another inode number and the same birth", [7, 10, 20], [8, 10, 30], false],
  ["has another inode number and no other change", [7, 0, 20], [8, 0, 20], false],
  ["has the reused inode of its predecessor", [7, 10, 20], [7, 30, 30], true],
  ["is an older one, moved here", [7, 10, 20], [8, 5, 30], true],
  ["is another, where there are no times of birth", [7, 0, 20], [8, 0, 30], true],
  ["has shrunk", [7, 10, 20], [7, 10, 30, 0], true],
])("whether a file is replaced that %s", (_, before, now, isReplaced) => {
  const identities = new FileIdentities();
  for (const one of [before, now]) identities.observe(stat(one));
  expect(identities.isReplaced(stat(before), stat(now))).toBe(isReplaced);
});
