/**
 * Divides `items` so that the shares differ by at most one, and as few items move as that allows. `shares` may list an
 * item twice, or one that is no longer wanted. The result has their order, and a share that stays is equal to the old one.
 */
export function balance(items: ReadonlySet<string>, shares: readonly (readonly string[])[]): string[][] {
  const unassigned = new Set(items);
  const next = shares.map((share) => share.filter((item) => unassigned.delete(item)));
  // The larger quotas go to the members that have most, or they would give away an item that they could keep.
  const fullestFirst = next.toSorted((a, b) => b.length - a.length);
  const quota = (rank: number): number => Math.ceil((items.size - rank) / next.length);
  const free = [...unassigned, ...fullestFirst.flatMap((share, rank) => share.splice(quota(rank)))].reverse();
  for (const [rank, share] of fullestFirst.entries()) {
    while (share.length < quota(rank)) share.push(free.pop()!);
  }
  return next;
}
