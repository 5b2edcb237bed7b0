/** The switches. The variable BUG turns one on; without it, the service is correct. */
export const BUGS = {
  "stale-read": "a deposed leader answers reads without checking its lease",
  "follower-read": "followers answer reads from their own state",
  "wall-clock-lease": "the leader's lease is measured by the wall clock",
  "dirty-read": "reads see entries that are not committed",
  "no-fsync": "appends to the log are never synced",
  "torn-log": "a torn record stays in the log, and hides what is appended after it",
  "partial-snapshot": "a snapshot has only the keys that changed since the one before",
  "no-replication": "the leader sends heartbeats, but no data",
  "async-replication": "the leader acknowledges before a follower has the write",
  "split-brain": "silent members don't count towards the majority",
  "lagging-elected": "voters don't compare logs, so a member that lags can win",
  "empty-elected": "a candidate with an empty disk is taken for the founder of a new cluster",
  "retry-twice": "a request that a member retries is applied again",
  "lost-update": "an increment is computed before the earlier ones are applied",
} as const;

export type Bug = keyof typeof BUGS;

export const hasBug = (bug: Bug): boolean => process.env.BUG === bug;
