/** `vivarium doctor` compares its file with the lists of the members that run. */
import net from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { diagnose } from "../../net/doctor/doctor.ts";
import { listen } from "./loopback.ts";
import { Member, startWithData } from "./member.ts";

async function warningsOf(member: Member, listed: readonly Pick<Member, "line">[]): Promise<string[]> {
  const { findings } = await diagnose(member.configure(listed).file, {});
  return findings
    .filter(({ check }) => check === "members")
    .map(({ severity, message }) => `${severity} ${message.replace(/^zoo\.cfg:\d+: /, "")}`);
}

test("doctor warns of each difference that keeps a server from being admitted", async () => {
  const [one, two, three] = await startWithData([]);
  const [moved, unlisted] = [await new Member(3, []).takeNewAddress(), await new Member(4, []).takeNewAddress()];
  expect(await warningsOf(moved, [one, two, three])).toEqual([]);
  expect(await warningsOf(moved, [one, two, { line: three.line.replace("127.0.0.1", "0.0.0.0") }])).toEqual([]);
  expect(await warningsOf(moved, [one, two, moved])).toEqual([
    expect.stringMatching(/^warning server\.3: the list of servers 1, 2 has the election address 127.* behind NAT/),
  ]);
  expect(await warningsOf(unlisted, [one, unlisted])).toEqual([
    expect.stringMatching(/^warning server\.4: the list of server 1 has no line server\.4, /),
    expect.stringContaining("has a line server.2, which this file lacks"),
    expect.stringContaining("has a line server.3, which this file lacks"),
  ]);
  for (const member of [one, two, three]) expect(await member.word("srvr why")).not.toMatch(/^Warning/m);
});

test("a member that is down, is silent, or sends something else is no finding", async () => {
  const [own, down] = [await new Member(1, []).takeNewAddress(), await new Member(2, []).takeNewAddress()];
  const listed: Pick<Member, "line">[] = [own, down];
  for (const answer of ["", "HTTP/1.1 400 Bad Request\r\n\r\n", "\0\0\0\x01x"]) {
    const server = net.createServer((socket) => {
      onTestFinished(() => void socket.destroy());
      socket.on("error", () => {}).write(answer);
    });
    listed.push({ line: `server.${listed.length + 1}=127.0.0.1:${listed.length}:${await listen(server)}` });
  }
  expect(await warningsOf(own, listed)).toEqual([]);
});
