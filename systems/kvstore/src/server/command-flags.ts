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
  // For a session command that reads or writes data. Other kinds say so themselves.
  | "readonly"
  | "write"
  // Is no write, but may change data or reach other clients.
  | "may-replicate"
  // Takes little time whatever the size of the data.
  | "fast"
  | "blocking"
  | "pubsub"
  // Is for operators. MONITOR does not show it.
  | "admin"
  // ACL categories that follow neither from the group nor from another flag.
  | "@dangerous"
  | "@set"
  | "@sortedset"
  // Uses keys that it does not name, so its user needs the right to all.
  | "all-keys"
  // Runs before a log-in, and for every user.
  | "no-auth"
  // Runs for a subscribed client in RESP2, who could not tell other replies from messages.
  | "allow-subscribed"
  // Scripts may call reads, writes and session commands with a `plan`. These are the exceptions.
  | "allow-script"
  | "no-script"
  // While a script takes long, writes and session commands with a `plan` are refused. These are the exceptions.
  | "allow-busy"
  | "deny-busy"
  // Above `maxmemory`, writes that free nothing are refused. These are the exceptions.
  | "allow-oom"
  | "deny-oom"
  // For eviction, a read uses its keys and a write those that it changes. These are the exceptions.
  | "touch"
  | "no-touch"
  // May run twice in a transaction, and the reads beside it do not depend on it.
  | "repeatable";

/** `none`: the command only tells whether a key exists or what it is like, so any right to the key is enough. */
export type KeyAccess = "r" | "w" | "rw" | "none";

export interface CommandTraits {
  /** A subcommand has its command's flags too. */
  readonly flags?: readonly Flag[];
  /**
   * What the command does with its first key, its second and so on; the last item is for all further keys. Absent: `r`
   * for a read, `rw` for others.
   */
  readonly access?: readonly KeyAccess[] | ((args: readonly Buffer[]) => readonly KeyAccess[]);
}
