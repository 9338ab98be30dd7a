/** The kit's `connect` takes only options, but code under test may call it as the package's `connect(hosts, options)`. */
import { knownOptions } from "../../core/base/options.ts";
import { warnOnce } from "../../core/base/warnings.ts";
import { requireOptionNames } from "../../core/client/errors.ts";
import { CLIENT_OPTIONS } from "../../core/client/options.ts";
import type { ClientOptions } from "../../core/client/options.ts";
import { CONNECT_OPTIONS } from "../../net/client/client.ts";

const SUBJECT = "The kit's connect";
const OPTIONS = { ...CONNECT_OPTIONS, hosts: true } as const;

/** Hosts in the first argument are not applied, because they may be those of production. `servers` are the default hosts. */
export function optionsAmong([first, second]: readonly unknown[], servers: string): object {
  const isHosts = typeof first === "string";
  if (isHosts && first !== servers)
    warnOnce(
      `${SUBJECT} ignores the hosts "${first}" and any chroot in them. ` +
        'To choose simulated servers or a chroot, pass an object, such as { hosts: world.connectString + "/app" }.',
    );
  // `Array.from({ length: 2 }, connect)` passes undefined and an index.
  const areOptionsSecond = isHosts || (first === undefined && typeof second === "object");
  if (!areOptionsSecond && typeof second === "object")
    warnOnce(`${SUBJECT} ignores its second argument. Pass all options in the first.`);
  const options = (areOptionsSecond ? second : first) as object;
  requireOptionNames(SUBJECT, options, OPTIONS);
  return knownOptions(options, OPTIONS);
}

/** For a client without Node's sockets. Code under test may pass the options of production, such as `tls`. */
export function withoutNodeOptions(options: ClientOptions): ClientOptions {
  for (const [name, value] of Object.entries(options))
    if (value && !Object.hasOwn(CLIENT_OPTIONS, name)) warnOnce(`${SUBJECT} ignores the option "${name}".`);
  return knownOptions(options, CLIENT_OPTIONS);
}
