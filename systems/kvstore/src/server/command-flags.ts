/** A command's metadata in the command table, such as its group and flags. The terms are Redis' where it has them. */

/** The chapters of Redis' documentation. */
export type Group =
  | "generic"
  | "string"
  | "bitmap"
  | "hyperloglog"
  | "hash"
  | "list"
  | "set"
  | "sorted-set"
  | "geo"
  | "stream"
  | "pubsub"
  | "transactions"
  | "scripting"
  | "connection"
  | "server"
  | "cluster";

export type Flag =
  // For a session command (see command.ts) that reads or writes data. For the others, this follows from `kind`.
  | "readonly"
  | "write"
  // Not a write, but may change data or publish messages.
  | "may-replicate"
  // Takes little time whatever the size of the data.
  | "fast"
  | "blocking"
  | "pubsub"
  // Is for operators. MONITOR does not show it.
  | "admin"
  // ACL categories that follow neither from the group nor from another flag.
  | "@admin"
  | "@dangerous"
  | "@set"
  | "@sortedset"
  // Accesses keys that are not among its arguments, so its user needs ACL access to all keys.
  | "all-keys"
  // Runs before a log-in, and for every user.
  | "no-auth"
  // Runs for a subscribed client in RESP2, who could not tell other replies from messages.
  | "allow-subscribed"
  // Override the default: scripts may call reads, writes and atomic session commands (those with a `plan`).
  | "allow-script"
  | "no-script"
  // Override the default: while a slow script runs, writes and atomic session commands get BUSY.
  | "allow-busy"
  | "deny-busy"
  // Override the default: above `maxmemory`, writes that free no space get OOM.
  | "allow-oom"
  | "deny-oom"
  // Override the default: for LRU and LFU, a read touches all its keys, and a write those that it changes.
  | "touch"
  | "no-touch";

export interface CommandTraits {
  /** A subcommand has its command's flags too. */
  readonly flags?: readonly Flag[];
}
