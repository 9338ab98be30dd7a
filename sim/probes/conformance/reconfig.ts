/** Tests valid and invalid reconfigurations, and the files in which servers keep the result. */
import { encodeUtf8 } from "../../../core/jute/utf8.ts";
import { Code } from "../../../core/protocol/codes.ts";
import { OpCode } from "../../../core/protocol/op-codes.ts";
import { memberLine } from "../../ensemble/ensemble.ts";
import { pick } from "../../base/random.ts";
import { expectBytes, expectEqual, expectThat } from "../expect.ts";
import type { Field } from "../jute.ts";
import { jute } from "../jute.ts";
import type { Testbed } from "./testbed.ts";
import { SETTLING } from "./testbed.ts";
import { DELIVERY } from "../connection.ts";

const line = (rest: string): string => `server.99=${rest}`;
const INVALID_MEMBERS = [
  "h",
  "h:1",
  "h:1:1;3",
  "h:0:2;3",
  "h:1:65536;3",
  "h:1:x2;3",
  "h:1:2x;3",
  "h:1:2:voter;3",
  "h:1:2:observer:x;3",
  "h:1:2;3;4",
  "h:1:2;3;4;5",
  "h:1:2;x",
  "h:1:2;h:x",
  "h:1:2;h:3:4",
  "h!:1:2;3",
  "[::1:1:2;3",
  "h:1:2|g:1:2;3",
].map(line);
const INVALID_JOINS = [
  ...INVALID_MEMBERS,
  line("h:1:2"),
  line("server1:2888:2;3"),
  line("h:1:2;server1:2181"),
  "x99=h:1:2;3",
  "99",
];
const INVALID_LINES = [
  ...INVALID_MEMBERS,
  "server.1=h:1:2",
  "xserver.99=h:1:2",
  "server.99x=h:1:2",
  "server",
  "version=x",
  "version=1,version=1",
  "group.1=1",
  "group.1=1:x",
  "weight.1=1",
  "weight.1=x",
];
/** A member line as a client writes it, and as servers normalize it. */
const OBSERVERS = [
  ["99 = h:1:65535:OBSERVER;3 , ", "h:1:65535:observer;0.0.0.0:3"],
  [" server.99=[::1]:1:2:observer ; [::2]:3", "[0:0:0:0:0:0:0:1]:1:2:observer;[0:0:0:0:0:0:0:2]:3"],
] as const;
/** A static file: the lines that a server keeps, and those that it moves to the dynamic file. */
const KEPT = [
  "# server.1=x\\\n",
  "a=b\\\r\n  server.2=y\r",
  "\n",
  "myweight=c\\\\\n",
  "clientPortListenBacklog=5\n",
  "last=1",
];
const MOVED = [
  " server.1=a:\\\n1:2\n",
  "zookeeper.clientPort : 1\r\n",
  "group.1=1\n",
  "peerType=observer\n",
  "weight.1 2\n",
  "",
];

export function probeReconfig(bed: Testbed): void {
  const { ensemble } = bed;
  const { names, members } = ensemble;
  const commas = members.replaceAll("\n", ",");
  const configOn = (name: string): string | undefined => bed.word("conf", name).split("membership: \n")[1];
  const send = (body: Field): void => {
    bed.admin(bed.leader).sendRaw(OpCode.reconfig, (w) => w.raw(jute(body, -1n)));
    bed.host.wait(SETTLING);
    bed.awaitServing();
  };
  // Back to the first membership, one vote at a time: observers do not count for the new quorum.
  for (let id = 1; id <= ensemble.voters.length; id++) {
    if (configOn(bed.leader)?.includes(memberLine(id, true))) continue;
    bed.restart({}, { standaloneEnabled: false });
    send([null, `${id}`, null]);
    send([memberLine(id, true), null, null]);
  }
  send([null, null, commas]);
  bed.restart();

  let client = bed.admin();
  const refuse = (code: number, ...body: Field[]): unknown => client.callRaw(OpCode.reconfig, [body, -1n], code);
  const expectFile = (what: string, suffix: string, text: string): void =>
    expectBytes(what, bed.read(`conf/zoo.cfg${suffix}`), encodeUtf8(text));
  const accept = (body: Field, expected: string): void => {
    const text = client.callRaw(OpCode.reconfig, body).string();
    const version = client.zxid.toString(16);
    expectEqual("the new configuration", text, `${expected}\nversion=${version}`);
    bed.host.wait(2 * SETTLING);
    for (const name of names) expectEqual(`the configuration of ${name}`, configOn(name), text);
    expectFile("the dynamic file", `.dynamic.${version}`, `${expected}\n`);
    expectEqual("the proposed configuration's file", bed.disk.file("conf/zoo.cfg.dynamic.next"), undefined);
    expectFile("the static file", "", `${KEPT.join("")}\ndynamicConfigFile=zoo.cfg.dynamic.${version}\n`);
  };
  bed.session().callRaw(OpCode.reconfig, [null, null, commas, -1n], Code.NOAUTH);
  client.callRaw(OpCode.reconfig, [null, null, commas, 1n], Code.BADVERSION);
  for (const joining of INVALID_JOINS) refuse(Code.BADARGUMENTS, joining, null, null);
  for (const text of INVALID_LINES) refuse(Code.BADARGUMENTS, null, null, `${commas},${text}`);
  for (const leaving of ["x1", "1x", "2,3,4,5,6,7,8,9"]) refuse(Code.BADARGUMENTS, null, leaving, null);
  refuse(Code.NEWCONFIGNOQUORUM, null, null, `${memberLine(1, true)},${memberLine(99, true)}`);

  const original = encodeUtf8(KEPT.map((kept, i) => kept + MOVED[i]).join(""));
  bed.disk.put("conf/zoo.cfg", original);
  const [written, spelled] = pick(bed.prng, OBSERVERS);
  accept([written, null, null, -1n], `${members}\n${line(spelled)}`);
  accept([null, " 99, ,98", null, BigInt(client.zxid)], members);
  const ids = ensemble.voters.map((_, i) => i + 1);
  // One group for each voter has the same quorums as a majority.
  const groups = ids.map((id) => `group.${id}=${id}`);
  accept(
    [null, null, `${commas}\n # comment\n${groups.toReversed().join(" , ")},weight.2 = 10`, -1n],
    [members, ...groups, ...ids.map((id) => `weight.${id}=${id === 2 ? 10 : 1}`)].join("\n"),
  );
  refuse(Code.BADARGUMENTS, null, "99", null);
  for (const text of ["group.99=1", "group.99=99", ids.map((id) => `weight.${id}=0`).join()])
    refuse(Code.BADARGUMENTS, null, null, [commas, ...groups, text].join());
  accept([null, null, commas, -1n], members);
  expectBytes("the backup of the static file", bed.read("conf/zoo.cfg.bak"), original);

  // A leader that loses its vote names its successor, so there is no election.
  bed.restart({ flushDelay: SETTLING });
  const { leader } = bed;
  client = bed.admin(leader);
  client.send({ op: "reconfig", leaving: "99" }).send({ op: "reconfig", leaving: "99" });
  bed.host.wait(SETTLING - 2 * DELIVERY);
  const isStored = (name: string): boolean => ensemble.host(name).disk.names().includes("conf/zoo.cfg.dynamic.next");
  for (const name of ensemble.voters) expectThat(`${name} has stored the proposal`, isStored(name));
  client.expectReply("a reconfig");
  client.expectReply("a second reconfig", Code.RECONFIGINPROGRESS);
  bed.word("srst", leader);
  client.call({ op: "reconfig", joining: memberLine(names.indexOf(leader) + 1, false) });
  bed.host.wait(SETTLING);
  bed.awaitServing();
  bed.expectMetrics({ server_state: "observer", looking_count: 0, quorum_size: ids.length - 1 }, leader);
}
