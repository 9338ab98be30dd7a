/** An MIT Kerberos KDC on loopback, for the realm EXAMPLE.TEST. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { until } from "../../support/until.ts";
import { freePort, Process, run, temporaryDirectory } from "./processes.ts";

export interface Kdc {
  readonly krb5Config: string;
  /** With the keys of all principals. */
  readonly keyTab: string;
  /** With a ticket of the first principal. */
  readonly ticketCache: string;
  readonly process: Process;
}

export async function startKdc(principals: readonly string[]): Promise<Kdc> {
  const directory = temporaryDirectory("kdc");
  const [krb5Config, keyTab, ticketCache] = [
    join(directory, "krb5.conf"),
    join(directory, "keytab"),
    join(directory, "cache"),
  ];
  const address = `127.0.0.1:${await freePort()}`;
  writeFileSync(
    krb5Config,
    `[libdefaults]
default_realm = EXAMPLE.TEST
dns_lookup_kdc = false
dns_canonicalize_hostname = false
qualify_shortname = ""
[realms]
EXAMPLE.TEST = {
  kdc = ${address}
  kdc_listen = ${address}
  kdc_tcp_listen = ${address}
  database_name = ${directory}/principals
  key_stash_file = ${directory}/stash
}
`,
  );
  const env = { KRB5_CONFIG: krb5Config, KRB5_KDC_PROFILE: krb5Config, PATH: `${process.env["PATH"]}:/usr/sbin` };
  const created = await run("kdb5_util", ["create", "-s", "-P", "test"], { env });
  if (created.code !== 0) throw new Error(created.output);
  await run("kadmin.local", ["-p", "admin"], {
    env,
    input: principals.map((name) => `addprinc -randkey ${name}\nktadd -k ${keyTab} ${name}\n`).join(""),
  });
  const kdc = new Process("krb5kdc", ["-n"], { env });
  await until(
    "the KDC issues a ticket",
    async () => (await run("kinit", ["-kt", keyTab, "-c", ticketCache, principals[0]!], { env })).code === 0,
    30_000,
  );
  return { krb5Config, keyTab, ticketCache, process: kdc };
}
