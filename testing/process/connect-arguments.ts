/** The kit's `connect` takes only options, but code under test may call it as the package's `connect(hosts, options)`. */
import { warnOfMisplacedOptions, warnOnce } from "../../core/base/warnings.ts";

const SUBJECT = "The kit's connect";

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
  const options = areOptionsSecond ? second : first;
  if (typeof options === "object" && !Array.isArray(options)) return options ?? {};
  warnOfMisplacedOptions(SUBJECT, options);
  return {};
}
