/** What the processes of the overload benchmark agree on. */
export const NODES = 50;
export const SESSION_TIMEOUT = 60_000;
export const BYSTANDER_PATH = "/bystander";

export function pathOf(node: number): string {
  return `/overload${node}`;
}
