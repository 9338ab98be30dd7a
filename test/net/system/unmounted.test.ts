import fs from "node:fs";
import { expect, onTestFinished, test, vi } from "vitest";
import { parseFstab, parseMountInfo } from "../../../net/system/mount-table.ts";
import { findUnmounted } from "../../../net/system/unmounted.ts";
import { testWith } from "../../support/features.ts";
import { Site } from "../site.ts";

const posix = testWith("a POSIX shell", "symbolic links");

test.for([
  ["/dev/a /a ext4 defaults 0 2", "/a"],
  ["\uFEFF \tUUID=1\t/a  xfs nofail 0 0\r", "/a"],
  ["/dev/a /a ext4\r", "/a"],
  ["/dev/a /a ext4 defaults # not noauto", "/a"],
  ["/dev/a /a#1 ext4 noauto_da_alloc", "/a#1"],
  ["/dev/a /a\\040b\\134040\\303\\251 ext4", "/a b\\040é"],
  ["/dev/a /a ext4 rw,noauto\r", undefined],
  ["/dev/a /a ext4 noauto,x-systemd.automount", undefined],
  ["\uFEFF#/dev/a /a ext4 defaults", undefined],
  ["/dev/a /a swap sw", undefined],
  ["/dev/a none ext4 defaults", undefined],
  ["/dev/a /a", undefined],
  ["/dev/a /a b ext4 defaults 0 0", undefined],
])("the line %j of fstab lists %s", ([line, point]) => {
  expect(parseFstab(`\n${line}\n`)).toMatchObject(point === undefined ? [] : [{ line: 2, point }]);
});

/**
 * The numbers of the lines that `/a/b/zk` lacks, with that of an early bind mount. All paths are below the site.
 * `listed` has mount points or whole lines. A mount is "id parent device root point type", and 1 is the root's id.
 */
function missing(listed: string[], mounts: string[] | undefined, site = new Site()): string[] {
  const root = fs.realpathSync(site.root);
  const below = (text: string) => text.replaceAll("./", `${root.replaceAll(" ", "\\040")}/`);
  const fstab = listed.map((one) => below(one.includes(" ") ? one : `disk ${one} ext4`)).join("\n");
  const table = mounts && ["1 1 8:0 / / ext4", ...mounts].map((one) => below(one).replace(/\S+$/, "rw - $& x rw"));
  return findUnmounted(`${root}/a/b/zk`, parseFstab(fstab), () => parseMountInfo(table?.join("\n") ?? "")).map(
    ({ entry, earlyBind }) => [entry.line, earlyBind?.line ?? []].flat().join(),
  );
}

const [A, B] = ["2 1 8:1 / ./a ext4", "3 2 8:2 / ./a/b ext4"];
const BIND = ["./c/d ./a none bind", "./c"];

posix.for([
  ["disks above it and at it, outermost first", ["./a/b/zk", "./a//b/", "./a"], [], ["3", "2", "1"]],
  ["nothing beside it, below it, or at the root", ["./a/bb", "./a/b/z", "./a/b/zk/x", "/", "//"], [], []],
  ["a disk with two lines once", ["./a", "./a"], [], ["1"]],
  ["no disk that is mounted", ["./a", "./a/b"], [A, B], []],
  ["an inner disk", ["./a", "./a/b"], [A], ["2"]],
  ["an inner disk that the outer one hides", ["./a", "./a/b"], ["3 1 8:2 / ./a/b ext4", A], ["2"]],
  ["no disk above a volume, as in a container", ["./a"], ["3 1 8:0 /volumes/1 ./a/b ext4"], []],
  ["a disk above a sandbox's mount of a directory on itself", ["./a"], ["3 1 8:0 ./a/b ./a/b ext4"], ["1"]],
  ["a disk at such a mount", ["./a"], ["2 1 8:0 ./a ./a ext4"], ["1"]],
  ["no disk under such a mount", ["./a"], [A, "3 2 8:1 / ./a ext4"], []],
  ["no listed mount of a directory on itself", ["./a ./a none bind"], ["2 1 8:0 ./a ./a ext4"], []],
  ["no nested subvolume", ["disk ./a btrfs subvol=a"], ["2 1 8:0 ./a ./a btrfs"], []],
  ["no automount that is active", ["disk ./a nfs x-systemd.automount"], ["2 1 0:9 / ./a autofs"], []],
  ["a bind mount, after the disk of its source", BIND, [], ["2", "1"]],
  ["no bind mount from its disk", BIND, ["2 1 8:1 / ./c ext4", "3 1 8:1 /d ./a ext4"], []],
  ["the disk of a bind mount", BIND, ["3 1 8:0 ./c/d ./a ext4"], ["2,1"]],
  ["that disk, if it came after the bind mount", BIND, ["3 1 8:0 ./c/d ./a ext4", "2 1 8:1 / ./c ext4"], ["2,1"]],
  ["bind mounts that name each other", ["./c ./a none bind", "./a ./c none bind"], [], ["2", "1"]],
])("a directory lacks %s", ([, listed, mounts, expected]) => {
  expect(missing(listed, mounts)).toEqual(expected);
});

posix.for([
  ["a dangling link to the disk", { a: "c/d" }, "./c"],
  ["a chain of links", { a: "e/../f", f: "c" }, "./c/b"],
  ["a link at the end", { "a/b/zk": "../../c/zk" }, "./c"],
  ["a link as the mount point", { c: "a" }, "./c"],
  ["a link that lies under the mount point", { "a/b": "../c" }, "./a"],
  ["a loop of links", { "a/b": "b" }, "./a"],
])("a disk is found through %s", ([, links, point]) => {
  const site = new Site();
  for (const [name, target] of Object.entries(links)) {
    fs.mkdirSync(site.path(`${name}/..`), { recursive: true });
    fs.symlinkSync(target, site.path(name));
  }
  expect(missing([point], [], site)).toEqual(["1"]);
});

posix("a network mount that the directory does not use is not touched", () => {
  const spy = vi.spyOn(fs, "readlinkSync");
  onTestFinished(() => spy.mockRestore());
  expect(missing(["./remote", "./remote/inner", "./a"], ["2 1 0:9 / ./remote nfs4"])).toEqual(["3"]);
  expect(JSON.stringify(spy.mock.calls)).not.toContain("remote");
});

posix("without /proc, a mount point on its parent's device is not mounted, unless it is the source of its bind", () => {
  const site = new Site();
  expect(missing(["./a"], undefined, site)).toEqual(["1"]);
  site.write("a/file", "");
  expect(missing(["./a"], undefined, site)).toEqual(["1"]);
  expect(missing(["./c ./a none bind"], undefined, site)).toEqual(["1"]);
  fs.symlinkSync("a", site.path("c"));
  expect(missing(["./c ./a none bind"], undefined, site)).toEqual([]);
});

testWith("/proc")("without a table of mounts, another device counts as mounted", () => {
  expect(findUnmounted("/proc/zk", parseFstab("proc /proc proc"), () => [])).toEqual([]);
});
