/** How kazoo's locks name their nodes, before the sequence number. */

/** Lock and WriteLock. */
export const KAZOO_WRITE = "__lock__";
/** ReadLock. */
export const KAZOO_READ = "__rlock__";
