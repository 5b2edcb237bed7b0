/** Mutants that were unseen until the drill was changed for those that it had missed. mutants.ts explains the format. */
import type { Mutant } from "./mutants.ts";

export const EARLIER_MUTANTS: readonly Mutant[] = [
  {
    name: "last-record-not-truncated",
    set: "known",
    home: "packages/wal",
    bug: "a truncation that should remove exactly one record does nothing",
    effect: "a former primary's log is shifted by one, and its next restart repeats or loses a write",
    changes: [
      {
        file: "src/wal.ts",
        from: "if (index >= this.lastIndex) return",
        to: "if (mutated(index >= this.lastIndex, index + 1 >= this.lastIndex)) return",
      },
    ],
    likelyTests: ["wal.system.test.ts"],
  },
  {
    name: "uncertain-write-refused",
    set: "known",
    home: "packages/lease-log",
    bug: "a primary that steps down reports the writes in its log as refused, not as uncertain",
    effect: "a refused write is made, and a client that retries makes it twice",
    changes: [
      {
        file: "src/driver/proposals.ts",
        from: 'new LeaseLogError("indeterminate",',
        to: 'new LeaseLogError(mutated("indeterminate", "not-primary"),',
      },
    ],
  },
  {
    name: "result-of-another-entry",
    set: "known",
    home: "packages/raft",
    bug: "a member picks a proposal's result by counting only its own entries of a batch",
    effect: "a client gets the answer to a write that was sent to another member",
    changes: [
      {
        file: "src/driver/proposals.ts",
        from: "?.resolve(results[i]);",
        to: "?.resolve(mutated(results[i], results[count - 1]));",
      },
    ],
  },
  {
    name: "stream-id-repeats",
    set: "known",
    home: "systems/kvstore",
    bug: "XADD starts the sequence number again within the same millisecond",
    effect: "two entries get the same id, and the second replaces the first",
    changes: [
      {
        file: "src/store/collections/streams/edits.ts",
        from: "return ms > msOf(lastId) ?",
        to: "return mutated(ms > msOf(lastId), ms >= msOf(lastId)) ?",
      },
    ],
  },
  {
    name: "absent-key-unwatched",
    set: "known",
    home: "systems/kvstore",
    bug: "WATCH ignores a key that does not exist",
    effect: "two clients both create a key that only one of them should",
    changes: [
      {
        file: "src/server/commands/transactions.ts",
        from: "const stored = peek(space, key);",
        to: "const stored = peek(space, key);\n  if (mutated(false, !stored)) return true;",
      },
    ],
  },
  {
    name: "key-stays-on-old-lease",
    set: "known",
    home: "systems/whitewater",
    bug: "a put with another lease, or with none, leaves the key attached to its old lease",
    effect: "the key is deleted when the old lease ends",
    changes: [
      {
        file: "src/store/state.ts",
        from: "leases.move(version.key, version.previous?.lease ?? 0n, version.lease);",
        to: `const old = version.previous?.lease ?? 0n;
          leases.move(version.key, old === version.lease ? old : mutated(old, 0n), version.lease);`,
      },
    ],
  },
  {
    name: "history-splits-revision",
    set: "known",
    home: "systems/whitewater",
    bug: "a page of the history can end in the middle of a revision",
    effect: "a watch that catches up on over 1,000 changes gets only a part of a transaction",
    changes: [
      {
        file: "src/store/history.ts",
        from: "isFull && versions.at(-1)!.modRevision !== version.modRevision",
        to: "isFull && mutated(versions.at(-1)!.modRevision !== version.modRevision, true)",
      },
    ],
  },
];
