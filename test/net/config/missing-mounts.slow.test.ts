/** Nothing starts on, or is written under, a mount point of /etc/fstab whose disk is not mounted. The mounts are real. */
import { spawnSync } from "node:child_process";
import fs from "node:fs";
import { expect } from "vitest";
import { CONTAINER, testWith } from "../../support/features.ts";
import { COMMAND } from "../../support/project.ts";
import { Site } from "../site.ts";

const test = testWith("namespaces", "a POSIX shell");
/** `serve` prints the log of a start, and stops the server if it has started. */
const PRELUDE = `mount --bind fstab /etc/fstab || exit
  vivarium() { "$NODE" "$COMMAND" "$@" 2>&1; echo "exit $?"; }
  serve() {
    rm -f out; mkfifo out; "$NODE" "$COMMAND" serve zoo.cfg > out 2>&1 &
    while read -r line; do echo "$line"; case $line in *"binding to port"*) kill $!;; esac; done < out
    wait $!; echo "exit $?"
  }`;

/** Runs `script` in the site, with private mounts. In a line of /etc/fstab, `.` is the site. */
function runWith(site: Site, fstab: string[], script: string, env = {}): string {
  const root = site.root.replaceAll(" ", "\\040");
  site.write("fstab", ["# disks", ...fstab].join("\n").replaceAll("./", `${root}/`));
  const { stdout, stderr } = spawnSync(CONTAINER[0], [...CONTAINER.slice(1), "sh", "-c", `${PRELUDE}\n${script}`], {
    cwd: site.root,
    env: { ...process.env, NODE: process.execPath, COMMAND, ...env },
    encoding: "utf8",
    timeout: 100_000,
    killSignal: "SIGKILL",
  });
  return stdout + stderr;
}

function newSite(...lines: string[]): Site {
  const site = new Site("preAllocSize=16", "clientPortAddress=0.0.0.0", ...lines);
  for (const name of ["mnt", "disk"]) fs.mkdirSync(site.path(name));
  return site;
}

const BIND = ["./disk ./mnt none bind,nofail 0 0"];
const exitsOf = (output: string) => Array.from(output.matchAll(/^exit (\d+)$/gm), ([, code]) => Number(code));
const MEMBERS = [1, 2, 3].map((id) => `server.${id}=127.0.0.1:${2000 + id}:${3000 + id}`);

test.for([
  ["dataDir", ["dataDir=./mnt/zk", "audit.enable=true"]],
  ["dataLogDir", ["dataLogDir=./mnt"]],
  ["dataDir, with a member's myid", ["dataDir=./mnt/zk", ...MEMBERS]],
])("without the disk of %s, a start and doctor name the line, and create nothing", ([, lines]) => {
  const site = newSite(...(lines as string[]));
  const output = runWith(site, BIND, "serve; vivarium doctor zoo.cfg", { ZOO_LOG_DIR: site.path("mnt/logs") });
  expect(exitsOf(output), output).toEqual([3, 1]);
  expect(output.match(/\/etc\/fstab:2 /g), output).toHaveLength(2);
  expect([fs.readdirSync(site.path("mnt")), fs.existsSync(site.path("data"))]).toEqual([[], false]);
});

test("the advised command lets the server start, and other commands write nothing until then", () => {
  const site = newSite("dataDir=./mnt");
  const refusal = runWith(site, BIND, "vivarium doctor zoo.cfg");
  const [, advice] = /run "(mount .*?)"/.exec(refusal);
  expect(exitsOf(runWith(site, BIND, `${advice} && serve`))).toEqual([0]);
  const commands = [
    "vivarium backup seed zoo.cfg disk/version-2/snapshot.0 --yes",
    "vivarium data repair zoo.cfg --yes",
    "vivarium ensemble --data-dir mnt/ensemble",
    "VIVARIUM_CONTAINER=script ZOO_MY_ID=1 serve",
  ];
  const output = runWith(site, BIND, commands.join("\n"));
  expect(exitsOf(output), output).toEqual([3, 3, 3, 3]);
  expect(output.match(/\/etc\/fstab:2 /g), output).toHaveLength(4);
  expect(fs.readdirSync(site.path("mnt"))).toEqual([]);
});

test("files under the mount point are neither served nor changed, but can be checked", () => {
  const site = newSite("dataDir=./mnt");
  expect(exitsOf(runWith(site, [], "serve"))).toEqual([0]);
  const commands = ["repair zoo.cfg --yes", "accept-loss zoo.cfg", "verify zoo.cfg"].map(
    (one) => `vivarium data ${one}`,
  );
  const output = runWith(site, BIND, ["serve", ...commands].join("\n"));
  expect(exitsOf(output), output).toEqual([3, 3, 3, 0]);
  expect(output).not.toContain('run "mount');
});

test("a bind mount that was made before its disk was mounted is refused until it is made again", () => {
  const site = newSite("dataDir=./mnt");
  fs.mkdirSync(site.path("disk/zk"));
  const fstab = ["none ./disk tmpfs defaults", "./disk/zk ./mnt none bind"];
  const early = 'mount "$PWD/mnt"; mount "$PWD/disk"; mkdir disk/zk';
  const output = runWith(site, fstab, `${early}; serve; umount mnt; mount "$PWD/mnt"; serve`);
  expect(exitsOf(output), output).toEqual([3, 0]);
  expect(fs.readdirSync(site.path("disk/zk"))).toEqual([]);
});
