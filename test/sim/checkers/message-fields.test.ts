/**
 * The audit of messages: each field of core/protocol has a rule that derives its value without the sender's word, or a
 * reason why it has none. A rule is a file of sim and a piece of its text.
 */
import { readdirSync, readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { PacketType } from "../../../core/protocol/quorum-packets.ts";

const read = (file: string): string => readFileSync(new URL(`../../../${file}`, import.meta.url), "utf8");
const rule = (file: string) => (text: string) => ({ file: `sim/${file}.ts`, text });
const election = rule("spec/election");
const discovery = rule("spec/discovery");
const synchronization = rule("spec/synchronization");
const broadcast = rule("spec/broadcast");
const sessions = rule("spec/sessions");
const notification = rule("checkers/steps/election-steps");
const link = rule("checkers/steps/link-fields");
const handshake = rule("checkers/steps/session-steps");
const writes = rule("checkers/history/writes");
const library = rule("workload/library/session-fields");
const request = rule("model/request-model");
const reply = rule("model/reply-model");
const tree = rule("model/tree-model");
const asCalled = rule("workload/library/traffic")("sent another request");

/** Each key lists fields by record. A packet of the quorum port is a record with a zxid and data. */
const SOURCES: Record<string, { file: string; text: string } | string> = {
  // The election port
  "Greeting.id": notification("a greeting has its sender's id"),
  "Greeting.addresses":
    "The receiver prefers its configuration, so a wrong address shows only as a server that cannot join (L1).",
  "Verdict.cause LearnerInfo.key": rule("checkers/strays")("to a stray server"),
  "Verdict.address": "A wrong one shows as a member that cannot join after a reconfig has moved its port (L1).",
  "Denial.cause,address notAdmitted.zxid,data": "They only word a refusal for the log and the status.",
  "Notification.state": notification("LEADING if and only if"),
  "Notification.leader": election("names the leader of its role"),
  "Notification.zxid": election("a vote states the voter's own"),
  "Notification.round": election("never decrease"),
  "Notification.peerEpoch": notification("names the epoch of its leader"),
  "Notification.config": notification("its sender's active configuration"),
  "Notification.report": notification("its sender's report"),
  "MemberReport.acceptedEpoch,currentEpoch": notification("a report has durable epochs"),
  "MemberReport.joined": rule("checkers/repairs")('"R4"'),
  "MemberReport.standing Standing.lacksHistory,lastZxid": notification("reports its own history"),
  "Standing.isGivenUp,recoversUnattended,acceptsLossAfter,servedSpanId,ensemble EnsembleReport.id,beganEmpty,since,spanIds,hasData,acceptedId,isFork":
    "They matter only where an operator has made two histories, and the ids are random. H1 to H6 check what servers decide from them.",
  "Standing.missingLogs MissingLogs.reached,areAwaited":
    "They matter only after a quorum has lost data. R5 and H4 check what servers decide from them.",

  // The quorum port
  "followerInfo.zxid observerInfo.zxid": discovery("CEPOCH has the durable acceptedEpoch"),
  "followerInfo.data observerInfo.data LearnerInfo.serverId": link("a learner sends its own id"),
  "LearnerInfo.configVersion": link("the version of its active configuration"),
  "leaderInfo.data LearnerInfo.protocolVersion,isVivarium,takesExtensions,takesLineage":
    "Constants of a release. The interop tests join Apache's servers and earlier releases with them.",
  "leaderInfo.zxid": discovery("NEWEPOCH has the chosen epoch"),
  "ackEpoch.zxid": discovery("ACK-E has the learner's last txn"),
  "ackEpoch.data": discovery("ACK-E has the learner's currentEpoch"),
  "diff.zxid": link("DIFF names a committed txn"),
  "trunc.zxid": synchronization("TRUNC names a committed txn"),
  "snap.zxid": synchronization("SNAP has the leader's committed history"),
  "diff.data trunc.data snap.data": "The learner stores this lineage, where the rules for files apply.",
  "passwords.data LearnerInfo.passwords": sessions("the password does not follow from the id"),
  "snapEnd.zxid": synchronization("a snapshot ends with a committed txn"),
  "snapEnd.data": "The learner compares this digest with its tree, which is compared with the model (D6).",
  "newLeader.zxid": synchronization("NEWLEADER of this epoch"),
  "newLeader.data": link("NEWLEADER has the newest configuration"),
  "proposal.zxid inform.zxid informAndActivate.zxid": broadcast("the txn follows the last one"),
  "proposal.data inform.data": link("a packet has the zxid of its txn"),
  "ack.zxid": link("acknowledges each proposal once"),
  "commit.zxid commitAndActivate.zxid": broadcast("commits follow their proposals"),
  "commitAndActivate.data informAndActivate.data handOver.zxid": election("a leader designates itself"),
  "ping.zxid": link("a ping names the last proposal"),
  "ping.data Touch.id,timeout": link("a learner reports only sessions"),
  "revalidate.data": link("REVALIDATE has the session"),
  "request.data RequestHead.session,cxid,type TxnHeader.clientId,cxid": writes("never sent"),
  "refuseLead.data": "A sentence for the operator.",
  "request.zxid ack.data commit.data revalidate.zxid sync.zxid,data upToDate.zxid,data requestLead.zxid,data refuseLead.zxid passwords.zxid handOver.data":
    "No receiver reads it.",

  // Txns
  "TxnHeader.zxid": broadcast("zxids are consecutive"),
  "TxnHeader.time": rule("checkers/steps/zab-steps")("the time of its leader's clock"),
  "TxnHeader.type DeleteTxn.type SetDataTxn.type SetAclTxn.type CheckVersionTxn.type CloseSessionTxn.type MultiTxn.type":
    request("} transaction"),
  "CreateTxn.type,ephemeral CreateContainerTxn.type CreateTtlTxn.type,ttl": request("in another mode"),
  "Payload.path DeleteTxn.path SetAclTxn.path CheckVersionTxn.path": request("is about"),
  "Payload.data": request("has other data"),
  "CreateTxn.acl CreateContainerTxn.acl CreateTtlTxn.acl SetAclTxn.acl Acl.perms Id.scheme,id":
    request("the ACL ${found}"),
  "CreateTxn.parentCVersion CreateContainerTxn.parentCVersion CreateTtlTxn.parentCVersion": tree("skips a cversion"),
  "SetDataTxn.version SetAclTxn.version": tree("skips a version"),
  "CheckVersionTxn.version": "No server reads it: a check has no effect.",
  "CreateSessionTxn.type,timeOut": handshake("createSession has the timeout"),
  "CloseSessionTxn.paths": tree("closeSession deletes"),
  "ErrorTxn.type,err": request("expected ${codeName(expected.err)}"),
  "MultiTxn.txns": request("parts of"),
  "TxnEntry.header,txn,digest TxnDigest.version,high,low":
    "Each txn is also a record of a log, where the rules for files apply.",

  // From a server to a client
  "ConnectResponse.protocolVersion": handshake("has the version 0"),
  "ConnectResponse.timeOut": sessions("the timeout is the requested one"),
  "ConnectResponse.sessionId,passwd": sessions("resumes the session that it names"),
  "ConnectResponse.readOnly,hasReadOnly": handshake("whether the server is read-only"),
  "ReplyHeader.xid": rule("workload/library/traffic")("got a reply to xid"),
  "ReplyHeader.zxid,err": writes("in the history it is"),
  "WatcherEvent.type,path": rule("checkers/history/reads-and-watches")("it has no such watch"),
  "WatcherEvent.state": handshake("the state SyncConnected"),
  "Stat.czxid,mzxid,pzxid,ctime,mtime,version,cversion,aversion,ephemeralOwner,dataLength,numChildren":
    reply("function statOf"),
  "PathResponse.path Create2Response.path,stat": reply("function explainWriteReply"),
  "GetDataResponse.data,stat GetAclResponse.acl,stat GetChildrenResponse.children GetChildren2Response.stat GetAllChildrenNumberResponse.totalNumber":
    reply("function explainNode"),
  "GetEphemeralsResponse.ephemerals": reply('case "getEphemerals"'),
  "MultiResult.data,children": reply('case "multiRead"'),
  "ErrorResponse.err MultiResult.type,path,stat,err": reply("function explainMultiReply"),
  "WhoAmIResponse.clientInfo ClientInfo.authScheme,user": reply('"whoAmI"'),
  "SaslResponse.token": rule("probes/conformance/sasl")("rspauth"),

  // From the client library to a server
  "ConnectRequest.sessionId,passwd": library("another session or password"),
  "ConnectRequest.lastZxidSeen": library("connects with the zxid"),
  "ConnectRequest.protocolVersion,timeOut,readOnly,hasReadOnly": library("another version, timeout or readOnly"),
  "RequestHeader.xid": library("after xid"),
  "AuthPacket.type,scheme,auth": library("before the credentials"),
  "SetWatchesRequest.relativeZxid": library("sets watches again from"),
  "SetWatchesRequest.dataWatches,existWatches,childWatches SetWatches2Request.persistentWatches,persistentRecursiveWatches":
    library("which has no listener"),
  "WatchTypeRequest.path,type": rule("workload/library/listeners")("that its server does not have"),
  "RequestHeader.type CreateRequest.path,data,acl,flags CreateTtlRequest.ttl RawAcl.perms,scheme,id DeleteRequest.path,version":
    asCalled,
  "SetDataRequest.path,data,version SetAclRequest.path,acl,version CheckVersionRequest.path,version PathRequest.path":
    asCalled,
  "PathWatchRequest.path,watch AddWatchRequest.path,mode MultiReadOp.type,request MultiOp.type,request": asCalled,
  "ReconfigRequest.joiningServers,leavingServers,newMembers,curConfigId": asCalled,
  "SaslRequest.token DigestLogin.username,password":
    "No simulated library logs in with SASL. The interop tests log in at Apache's server.",

  "Greeting.length Payload.digestPrefix DigestTools.md5,nonce": "It is not sent.",
};

function fieldsOfProtocol(): string[] {
  const source = readdirSync(new URL("../../../core/protocol", import.meta.url)).map((file) =>
    read(`core/protocol/${file}`),
  );
  source.push(read("test/support/codecs.ts"));
  const records = [...source.join("\n").matchAll(/^(?:export )?interface (\w+).*\{\n([^]*?)^\}/gm)];
  const unions = [...source.join("\n").matchAll(/^export type (Multi\w+) =\n((?: {2}.*\n)+)/gm)];
  return [
    ...new Set(
      unions.flatMap(([, name, body]) =>
        Array.from(body.matchAll(/readonly (\w+)/g), ([, field]) => `${name}.${field}`),
      ),
    ),
    ...records.flatMap(([, name, body]) =>
      Array.from(body.matchAll(/^ {2}(?:readonly )?(\w+)\??:/gm), ([, field]) => `${name}.${field}`),
    ),
    ...Object.keys(PacketType).flatMap((name) => [`${name}.zxid`, `${name}.data`]),
  ];
}

test("each field of a message has one rule or one reason", () => {
  const listed = Object.keys(SOURCES)
    .flatMap((key) => key.split(" "))
    .flatMap((entry) => {
      const [record, fields] = entry.split(".");
      return fields.split(",").map((field) => `${record}.${field}`);
    });
  expect(listed.toSorted()).toEqual(fieldsOfProtocol().toSorted());
});

test("each rule that the audit names exists", () => {
  const rules = Object.values(SOURCES).filter((source) => typeof source !== "string");
  expect(rules.filter(({ file, text }) => !read(file).includes(text))).toEqual([]);
});
