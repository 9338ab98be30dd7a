/** For a violation of the recovery check: the server whose disk was copied, and the disk operation before the copy. */
export function copyIn(what: string): { readonly host: string; readonly operation: string } | undefined {
  const [, host, operation] = /^(\S+) would, after .*? right after (the \w+ of \S*), /.exec(what) ?? [];
  return host === undefined ? undefined : { host, operation: operation! };
}
