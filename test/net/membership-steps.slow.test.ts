/** The steps of docs/operate/membership.md for observers, addresses and TLS, and the doctor's step of upgrading.md. */
import dns from "node:dns/promises";
import fs from "node:fs";
import { beforeEach, describe, expect, test, vi } from "vitest";
import { diagnose } from "../../net/doctor/doctor.ts";
import { modeOf } from "../../real/servers/four-letter-word.ts";
import { freePort } from "../../real/servers/free-port.ts";
import { readPage } from "../docs/pages.ts";
import { expectServed, Member, RECONFIG, reconfig, type Role, startWithData, TLS } from "./member.ts";
import { eventually, leaderFirst, startAll } from "./site.ts";

async function leaderOf(members: readonly Member[]): Promise<Member> {
  return (await leaderFirst(members))[0] as Member;
}

async function restartOthers(members: readonly Member[], changed: Member, whileStopped?): Promise<void> {
  const others = members.filter((member) => member !== changed);
  const modes = await Promise.all(others.map(async (member) => modeOf(await member.word("srvr"))));
  const leader = others[modes.indexOf("leader")];
  for (const member of others.toSorted((a, b) => Number(a === leader) - Number(b === leader))) {
    await member.server.stop();
    await whileStopped?.(member);
    await member.serve(members);
  }
}

describe.each(["restarts", "reconfig"] as const)("changing members by %s", (method) => {
  const settings = method === "reconfig" ? RECONFIG : [];
  const tellOthers = method === "reconfig" ? reconfig : restartOthers;

  async function changeRole(members: readonly Member[], member: Member, role: Role, whileStopped?): Promise<void> {
    member.role = role;
    if (method === "restarts") {
      await member.server.stop();
      await member.serve(members);
    }
    await tellOthers(members, member, whileStopped);
    await expectServed(members);
  }

  test("an observer is added and promoted, and the leader is demoted and removed", async () => {
    const members = await startWithData(settings);
    const added = await new Member(4, settings).takeNewAddress();
    added.role = "observer";
    const serveWithout = (...absent: Member[]) => leaderFirst(members.filter((member) => !absent.includes(member)));
    members.push(added);
    if (method === "reconfig") await added.wait(members, "notListed");
    await tellOthers(members, added, (stopped) => serveWithout(stopped, added));
    if (method === "restarts") await added.serve(members);
    await expectServed(members);

    await changeRole(members, added, "participant", serveWithout);
    const demoted = await leaderOf(members);
    await changeRole(members, demoted, "observer");

    const remaining = members.filter((member) => member !== demoted);
    if (method === "restarts") await demoted.server.stop();
    await tellOthers(remaining, demoted);
    await expectServed(remaining);
  });

  test("the leader moves to another address", async () => {
    const members = await startWithData(settings);
    const moved = await leaderOf(members);
    const others = members.filter((member) => member !== moved);
    if (method === "reconfig") await reconfig(others, moved);
    await moved.server.stop();
    if (method === "reconfig") fs.renameSync(moved.path("data/version-2"), moved.path("old"));
    await leaderFirst(others);
    await moved.takeNewAddress();
    await moved.wait(members, method === "reconfig" ? "notListed" : "notConfirmed");
    await tellOthers(members, moved);
    await expectServed(members);
  });
});

describe("with TLS, and certificates that name only hosts", () => {
  const NEW_HOST = "new.test";
  const SETTINGS = { restarts: TLS, reconfig: [...TLS, ...RECONFIG] };

  beforeEach(() => {
    const lookup = vi.spyOn(dns, "lookup").mockResolvedValue([{ address: "127.0.0.1", family: 4 }]);
    return () => lookup.mockRestore();
  });

  /** Returns the observer that never runs, with the line that the page shows. */
  async function listNewHost(method: string, members: readonly Member[]): Promise<Member> {
    const [shown] = /^server\.99=.*$/m.exec(readPage("docs/operate/membership.md"))!;
    const line = shown.replace(/=[^:]+:\d+:\d+/, `=${NEW_HOST}:${await freePort()}:${await freePort()}`);
    const placeholder = { id: 99, line } as Member;
    if (method === "reconfig") await reconfig([...members, placeholder], placeholder);
    else {
      for (const member of (await leaderFirst(members)).toReversed() as Member[]) {
        await member.server.stop();
        await member.serve([...members, placeholder]);
      }
    }
    return placeholder;
  }

  /** Starts `changed` on the new host, gives the others its line, and removes the placeholder. */
  async function join(method: string, members: readonly Member[], changed: Member, placeholder: Member): Promise<void> {
    await changed.moveTo(NEW_HOST);
    await changed.serve(members);
    if (method === "reconfig") {
      await reconfig(members, changed);
      await reconfig(members, placeholder);
    } else await restartOthers(members, changed);
    await expectServed(members.toSorted((a, b) => a.id - b.id));
  }

  // The larger id opens the link for elections.
  test.each([
    ["restarts", [2, 3, 4], "participant", 1],
    ["restarts", [1, 2], "participant", 3],
    ["restarts", [1, 2, 3], "observer", 4],
    ["reconfig", [2, 3, 4], "participant", 1],
    ["reconfig", [1], "participant", 2],
    ["reconfig", [1, 2, 3], "observer", 4],
  ] as const)("by %s, the voters %j add the %s %i after they list its host", async (method, ids, role, id) => {
    const old = await startWithData(SETTINGS[method], ids);
    const added = Object.assign(new Member(id, SETTINGS[method]), { role });
    await join(method, [...old, added], added, await listNewHost(method, old));
  });

  test.each([
    ["restarts", 1],
    ["restarts", 3],
    ["reconfig", 1],
    ["reconfig", 3],
  ] as const)("by %s, member %i moves after the others list its new host", async (method, id) => {
    const members = await startWithData(SETTINGS[method]);
    const placeholder = await listNewHost(method, members);
    const moved = members[id - 1];
    const others = members.filter((member) => member !== moved);
    if (method === "reconfig") await reconfig(others, moved);
    await moved.server.stop();
    if (method === "reconfig") fs.renameSync(moved.path("data/version-2"), moved.path("old"));
    await leaderFirst(others);
    await join(method, members, moved, placeholder);
  });

  test("a standalone server gets its second voter without listing the host first", async () => {
    const members = [await new Member(1, TLS).moveTo("zk1.test"), await new Member(2, TLS).moveTo(NEW_HOST)];
    const [first, second] = members;
    await first.serve([first]);
    const zk = await first.connect();
    await zk.create("/kept", null);
    await zk.close();
    await second.configure(members).start();
    await first.server.stop();
    await first.serve(members);
    await expectServed(members);
  });

  test("a new member whose host the others do not list is refused, and their log says so", async () => {
    const old = await startWithData(TLS);
    const added = await new Member(4, TLS).moveTo(NEW_HOST);
    await added.configure([...old, added]).start();
    for (const member of old) await eventually(() => expect(member.log).toContain("nor the host of a server.N line"));
    expect(modeOf(await added.word("srvr"))).toBeUndefined();
  });

  test.each([
    [1, "with"],
    [3, "with"],
    [1, "without"],
    [3, "without"],
  ])("after a reconfig, member %i is replaced with a list of itself and one other, %s TLS", async (id, tls) => {
    const members = await startWithData(tls === "with" ? SETTINGS.reconfig : RECONFIG);
    const replaced = members[id - 1];
    await reconfig(members, members[1]);
    await replaced.server.stop();
    fs.renameSync(replaced.path("data/version-2"), replaced.path("old"));
    const [, follower] = await leaderFirst(members.filter((member) => member !== replaced));
    await replaced.serve([replaced, follower as Member]);
    await expectServed(members);
  });
});

describe("a voter that crashes before it has stored the reconfig that adds it", () => {
  /** Its files are as at a crash just after the commit: zoo.cfg names the leader's earlier list. */
  async function crashed(count: number): Promise<{ members: Member[]; added: Member }> {
    const members: Member[] = [];
    while (members.length <= count) members.push(await new Member(members.length + 1, RECONFIG).takeNewAddress());
    const added = members.at(-1)!;
    const old = members.slice(0, -1);
    await startAll(old.map((member) => member.configure(old)));
    const zk = await old[0]!.connect();
    await zk.create("/kept", null);
    await zk.close();
    await added.wait(members, "notListed");
    await eventually(() => expect(fs.readFileSync(added.file, "utf8")).toContain("dynamicConfigFile"));
    const earlier = fs.readFileSync(added.file);
    await reconfig(members, added);
    await added.server.kill();
    added.write("zoo.cfg", earlier);
    return { members, added };
  }

  async function refusalOf(member: Member): Promise<string> {
    const { message } = await member.start().catch((error) => error);
    const { findings } = await diagnose(member.file, {});
    expect(findings.filter(({ severity }) => severity === "error").map((each) => each.message)).toEqual([message]);
    return message;
  }

  // The second of two voters is needed for a quorum.
  test.each([1, 2])("serves after the advised edit, beside %i", async (count) => {
    const { members, added } = await crashed(count);
    added.withId(9);
    expect(await refusalOf(added)).toMatch(/First check that myid has [^"]*\. If it has no line, see "Add or remove/);

    const advice = await refusalOf(added.withId(added.id));
    expect(advice).toMatch(
      /First check that myid has .* Only if that is this server's own line, .* replace the dynamicConfigFile line/,
    );
    const quoted = /has the line "(.*?)"/.exec(advice)![1];
    expect(quoted).toBe(added.line);
    const edited = fs
      .readFileSync(added.file, "utf8")
      .replace(
        /^dynamicConfigFile=(.*)$/m,
        (_, file) => `${fs.readFileSync(file.replaceAll("\\\\", "\\"), "utf8")}${quoted}`,
      );
    added.write("zoo.cfg", edited);
    expect((await diagnose(added.file, {})).ok).toBe(true);
    await added.start();
    await expectServed(members);
  });
});

test("doctor passes beside a running member, with the findings that upgrading.md shows", async () => {
  const withoutNumbers = (line: string): string => line.replaceAll(/0x[\da-f]+|\d+/g, "N");
  const shown = readPage("docs/operate/upgrading.md").match(/(note|warning) +zoo\.cfg.*/g)!;
  for (const member of await startWithData(["admin.enableServer=false"])) {
    const { ok, findings } = await diagnose(member.file, {});
    const printed = findings.map(({ severity, message }) => withoutNumbers(severity.padEnd(8) + message));
    expect(printed).toEqual(expect.arrayContaining(shown.map(withoutNumbers)));
    expect(findings.filter(({ check }) => check === "members")).toEqual([]);
    expect(ok).toBe(true);
  }
});
