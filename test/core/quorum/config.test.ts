import { expect, test } from "vitest";
import { QuorumConfig } from "../../../core/quorum/config.ts";
import { parsed, servers } from "./arbitraries.ts";

function errorOf(text: string): string {
  const config = QuorumConfig.parse(text);
  return "error" in config ? config.error : `understood: ${config.text()}`;
}

test("quorum config: the text matches Java's, with explicit roles, client ports with a host, and the version last", () => {
  const config = parsed(
    "server.2=b:2888:3888;2182,server.1=a:2888:3888:observer\nserver.3=c:2888:3888:participant;10.0.0.3:2183,version=1a00000000",
  );
  expect(config.text()).toBe(
    [
      "server.1=a:2888:3888:observer",
      "server.2=b:2888:3888:participant;0.0.0.0:2182",
      "server.3=c:2888:3888:participant;10.0.0.3:2183",
      "version=1a00000000",
    ].join("\n"),
  );
  expect([config.voters, config.observers, config.version]).toEqual([[2, 3], [1], 0x1a00000000]);
  expect([config.isVoter(1), config.has(1), config.has(4)]).toEqual([false, true, false]);
});

test("quorum config: multiple addresses are sorted by host, with IPv6 formatted as in Java", () => {
  const config = parsed("server.1=zk1b:2888:3888|zk1a:2889:3889:participant\nserver.2=[::1]:2888:3888;[fe80::2]:2181");
  expect(config.text()).toBe(
    [
      "server.1=zk1a:2889:3889|zk1b:2888:3888:participant",
      "server.2=[0:0:0:0:0:0:0:1]:2888:3888:participant;[fe80:0:0:0:0:0:0:2]:2181",
      "version=0",
    ].join("\n"),
  );
  expect(config.members.get(1)?.quorumAddresses).toEqual(["zk1a:2889", "zk1b:2888"]);
  expect(config.members.get(1)?.electionAddresses).toEqual(["zk1a:3889", "zk1b:3888"]);
  const oneHost = parsed("server.1=[10.0.0.1]:1:2:participant|10.0.0.1:5:6:participant|10.0.0.1:3:4");
  expect(oneHost.members.get(1)?.quorumAddresses).toEqual(["10.0.0.1:1", "10.0.0.1:3", "10.0.0.1:5"]);
  expect(config.members.get(1)?.clientAddress).toBeUndefined();
  expect(config.members.get(2)?.clientAddress).toBe("[fe80:0:0:0:0:0:0:2]:2181");
});

test("quorum config: the text includes the groups and the weight of every voter", () => {
  const text =
    "server.1=a:1:2\nserver.2=b:1:2\nserver.3=c:1:2\ngroup.2=3\ngroup.1=2:1\nweight.2=5\n# a, b: comment\nversion=ff";
  expect(parsed(text).text()).toBe(
    [
      "server.1=a:1:2:participant",
      "server.2=b:1:2:participant",
      "server.3=c:1:2:participant",
      "group.1=1:2",
      "group.2=3",
      "weight.1=1",
      "weight.2=5",
      "weight.3=1",
      "version=ff",
    ].join("\n"),
  );
});

test("quorum config: parse errors say what is wrong and how to fix it", () => {
  expect(errorOf("")).toMatch(/^no server votes; at least one server.N=10.0.0.1:2888:3888 must be/);
  expect(errorOf("server.1=a:2888:3888:observer")).toMatch(/^no server votes/);
  expect(errorOf("server.1=a")).toBe('server.1: "a" is not of the form host:port:port; write e.g. 10.0.0.1:2888:3888');
  expect(errorOf("server.1=a:2888")).toMatch(/^server.1: "a:2888" must name a host, the quorum port and the election/);
  expect(errorOf("server.1=a:1:2:participant:3")).toMatch(/must name a host/);
  expect(errorOf("server.1=::1:2888:3888")).toMatch(/^server.1: "::1:2888:3888" is not of the form/);
  expect(errorOf("server.1=a:2888:70000")).toBe('server.1: "70000" is not a port from 1 to 65535');
  expect(errorOf("server.1=a:1e3:2888")).toBe('server.1: "1e3" is not a port from 1 to 65535');
  expect(errorOf("server.1=a:1:2;a:0")).toMatch(/^server.1: "a:0" is not a client port/);
  expect(errorOf("server.1=[a%eth0]:1:2")).toMatch(/is not of the form/);
  expect(errorOf("x".repeat(5000))).toMatch(/^"x{77}\.\.\." is not of the form/);
  expect(errorOf("server.1=a:0:2888")).toBe('server.1: "0" is not a port from 1 to 65535');
  expect(errorOf("server.1=a:2888:2888")).toMatch(/are both 2888; they must differ/);
  expect(errorOf("server.1=a:1:2:voter")).toBe('server.1: "voter" is not a role; write participant or observer');
  expect(errorOf("server.1=a:1:2:observer|b:1:2:participant")).toMatch(/different roles/);
  expect(errorOf("server.1=a:1:2;x")).toMatch(/^server.1: "x" is not a client port or host:port/);
  expect(errorOf("server.1=a:1:2;2181;2281;2381")).toMatch(/more than two ";"/);
  expect(errorOf("server.1=a:1:2;;x")).toMatch(/^server.1: "x" is not a client port .*;;2281 for TLS$/);
  expect(errorOf("server.1=a:1:")).toMatch(/must name a host, the quorum port and the election port/);
  expect(errorOf("server.1=;")).toMatch(/"" is not of the form/);
  expect(errorOf("server.1=a:1:2;2181;b:2181")).toMatch(/the plain port and the TLS port are both 2181/);
  expect(errorOf("server.1=a:1:2\nserver.1=b:1:2")).toBe("server.1: is given twice; remove one of the lines");
  expect(errorOf("server.x=a:1:2")).toMatch(/^server.x: is not a membership key/);
  expect(errorOf("clientPort=2181")).toMatch(/^clientPort: is not a membership key/);
  expect(errorOf("server.1")).toBe('"server.1" is not of the form server.N=host:port:port');
  expect(errorOf("server.1=a:1:2\nversion=xyz")).toBe('version: "xyz" is not a version in hexadecimal');
  expect(errorOf("server.1=a:1:2\nversion=ffffffffffffffff")).toMatch(/^version/);
  expect(errorOf("server.1=a:1:2\nversion=1\nversion=1")).toBe("version: is given twice");
  expect(errorOf("server.1=caf\u00e9:1:2")).toMatch(/^server.1: "caf\?:1:2"/);
});

test("quorum config: groups must contain every voter once, and at least one voter must have a weight", () => {
  const two = "server.1=a:1:2\nserver.2=b:1:2\n";
  expect(errorOf(`${two}group.1=1`)).toBe("server.2: is in no group; add 2 to a group.N");
  expect(errorOf(`${two}weight.1=1`)).toBe("server.1: is in no group; add 1 to a group.N");
  expect(errorOf(`${two}group.1=1:2\ngroup.2=2`)).toBe("group.2: server 2 is already in group 1");
  expect(errorOf(`${two}group.1=1:2:3`)).toBe("group.1: server 3 does not vote; remove it from the group");
  expect(errorOf(`${two}group.1=1\ngroup.1=2`)).toMatch(/^group.1: is given twice/);
  expect(errorOf(`${two}group.1=1,2`)).toMatch(/^"2" is not of the form/);
  expect(errorOf(`${two}group.1=1:x`)).toBe('group.1: "1:x" is not a list of ids; write e.g. 1:2:3');
  expect(errorOf(`${two}group.1=1:2\nweight.1=-1`)).toMatch(/^weight.1: "-1" is not a weight/);
  expect(errorOf(`${two}group.1=1:2\nweight.1=0\nweight.2=0,server.3=c:1:2:observer`)).toMatch(/^every server has/);
});

test("quorum config: two configurations are equal if their versions or their members are equal", () => {
  const three = servers(3, 5);
  expect(three.equals(servers(4, 5))).toBe(true);
  expect(three.equals(servers(3, 6))).toBe(true);
  expect(three.equals(servers(4, 6))).toBe(false);
  expect(three.sameMembers(servers(4, 5))).toBe(false);
  expect(three.sameMembers(servers(3, 5, 3))).toBe(false);
  const grouped = parsed(`${three.text()}\ngroup.1=1:2:3`);
  expect(grouped.sameMembers(three)).toBe(false);
  expect(grouped.withVersion(three.version).equals(three)).toBe(true);
});

test("quorum config: a quorum is a majority of the voters, not counting observers and non-members", () => {
  const config = servers(5, 0, 5);
  expect(config.containsQuorum(new Set([1, 2]))).toBe(false);
  expect(config.containsQuorum(new Set([1, 2, 5, 6]))).toBe(false);
  expect(config.containsQuorum([1, 2, 3])).toBe(true);
  expect(config.weightOf(9)).toBe(1);
  expect(QuorumConfig.EMPTY.containsQuorum([])).toBe(false);
});

test("quorum config: a hierarchical quorum is a majority of the groups, each by a majority of its weight", () => {
  const base = servers(9).linesForFile().join("\n");
  const config = parsed(`${base}\ngroup.1=1:2:3\ngroup.2=4:5:6\ngroup.3=7:8:9\nweight.7=0\nweight.8=0\nweight.9=0`);
  // The third group has no weight: two of two groups are needed.
  expect(config.containsQuorum([1, 2, 4])).toBe(false);
  expect(config.containsQuorum([1, 2, 4, 7, 8, 9])).toBe(false);
  expect(config.containsQuorum([1, 2, 4, 5])).toBe(true);
  expect([config.weightOf(7), config.weightOf(1), config.weightOf(10)]).toEqual([0, 1, 0]);
  const heavy = parsed(`${base}\ngroup.1=1:2:3\ngroup.2=4:5:6\ngroup.3=7:8:9\nweight.1=3`);
  expect(heavy.containsQuorum([1, 4, 5])).toBe(true);
  expect(heavy.containsQuorum([2, 3, 4, 5])).toBe(false);
  // An observer's weight raises its group's total, but its vote does not count. A group without weight is not needed.
  const observed = parsed(`${servers(4, 0, 4).text()},group.1=1:2:4,group.2=3,weight.3=0,weight.4=1`);
  expect([observed.containsQuorum([1, 4]), observed.containsQuorum([1, 2])]).toEqual([false, true]);
});

test.each([
  [";2181;2281", ";0.0.0.0:2181;0.0.0.0:2281"],
  [";;b:2281", ";;b:2281"],
  [";b:2181;[::1]:2281", ";b:2181;[0:0:0:0:0:0:0:1]:2281"],
  [";2181;", ";0.0.0.0:2181"],
  ...[";", ";;;", ":", "::", ":participant;", ":participant:", "|", " ; "].map((ending) => [ending, ""]),
  [":;b:2181", ";b:2181"],
  [";b:2181:", ";b:2181"],
  [";2181:", ";0.0.0.0:2181"],
])("quorum config: the client addresses %s are printed as %s", (written, printed) => {
  const text = parsed(`server.1=a:1:2${written}`).text();
  expect(text).toBe(`server.1=a:1:2:participant${printed}\nversion=0`);
  expect(parsed(text).text()).toBe(text);
});
