/** Real members whose lines and roles change. */
import fs from "node:fs";
import { expect } from "vitest";
import { digestId } from "../../core/auth/providers.ts";
import { modeOf } from "../../real/servers/four-letter-word.ts";
import { freePort } from "../../real/servers/free-port.ts";
import { eventually, Site, startAll } from "./site.ts";
import { issue, keyStoreOf, pemOf } from "./tls/issue.ts";

export type Role = "participant" | "observer";

export const SUPER_USER = "super:secret";
export const RECONFIG = [
  "reconfigEnabled=true",
  "standaloneEnabled=false",
  `DigestAuthenticationProvider.superDigest=${digestId(SUPER_USER, "SHA1")}`,
];
const CA = issue("ca", undefined, { isCa: true });
export const TLS = [
  "sslQuorum=true",
  "ssl.quorum.keyStore.location=./own.pem",
  "ssl.quorum.trustStore.location=./ca.pem",
];

export class Member extends Site {
  readonly id: number;
  role: Role = "participant";
  readonly #settings: string;
  #quorumAddress = "";
  #clientAddress = "";

  constructor(id: number, settings: readonly string[]) {
    super("preAllocSize=64", ...settings);
    this.id = id;
    this.withId(id).withoutClientPort();
    this.#settings = fs.readFileSync(this.file, "utf8");
  }

  get line(): string {
    return `server.${this.id}=${this.#quorumAddress}:${this.role};${this.#clientAddress}`;
  }

  /** With a certificate that names only this host. */
  moveTo(host: string): Promise<this> {
    this.write("ca.pem", pemOf([CA]));
    this.write("own.pem", keyStoreOf([issue("member", CA, { hosts: [host] })]));
    return this.takeNewAddress(host);
  }

  async takeNewAddress(host = "127.0.0.1"): Promise<this> {
    this.#quorumAddress = `${host}:${await freePort()}:${await freePort()}`;
    this.#clientAddress = `127.0.0.1:${await freePort()}`;
    return this;
  }

  configure(members: readonly Member[]): this {
    this.write("zoo.cfg", this.#settings);
    return this.add(...members.map(({ line }) => line));
  }

  /** Starts it, and waits until the others have refused it. */
  async wait(members: readonly Member[], name: "notListed" | "notConfirmed"): Promise<string> {
    await this.configure(members).start();
    return this.expectStatus(new RegExp(`^Name: ${name}$`, "m"));
  }

  expectStatus(pattern: RegExp): Promise<string> {
    return eventually(async () => {
      const status = await this.word("srvr why");
      expect(status, this.log.slice(-2000)).toMatch(pattern);
      return status;
    });
  }

  async serve(members: readonly Member[]): Promise<void> {
    await this.configure(members).start();
    await eventually(async () => expect(modeOf(await this.word("srvr")), this.log).toBeDefined());
  }
}

export async function startWithData(
  settings: readonly string[],
  ids: readonly number[] = [1, 2, 3],
): Promise<Member[]> {
  const place = (member: Member) =>
    settings.includes(TLS[0]) ? member.moveTo(`zk${member.id}.test`) : member.takeNewAddress();
  const members = await Promise.all(ids.map((id) => place(new Member(id, settings))));
  await startAll(members.map((member) => member.configure(members)));
  const zk = await members[0]!.connect();
  await zk.create("/kept", null);
  await zk.close();
  return members;
}

/** Adds or removes `changed`, so that `members` result. The page says to repeat the command if its reply is lost. */
export async function reconfig(members: readonly Member[], changed: Member): Promise<void> {
  await eventually(async () => {
    const zk = await members.find((member) => member !== changed)!.connect();
    try {
      await zk.addAuth("digest", SUPER_USER);
      await zk.reconfig(members.includes(changed) ? { joining: [changed.line] } : { leaving: [changed.id] });
    } finally {
      await zk.close();
    }
  });
}

/** Each member has its role and the whole list, and commits a write to the node from before the change. */
export async function expectServed(members: readonly Member[]): Promise<void> {
  for (const member of members) {
    await eventually(async () => {
      expect(modeOf(await member.word("srvr"))).toMatch(member.role === "observer" ? /observer/ : /leader|follower/);
      const listed = (await member.word("conf")).match(/^server\..*$/gm);
      expect(listed?.toSorted()).toEqual(members.map(({ line }) => line));
      const zk = await member.connect();
      await zk.setData("/kept", null);
      await zk.close();
    });
  }
}
