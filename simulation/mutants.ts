/** Bugs that earlier releases had. Each is put back by edits to the compiled code, to show that random seeds find it. */

export type Edit = readonly [file: string, text: string, replacement: string];

interface Mutant {
  readonly system: "whitewater" | "kvstore";
  readonly edits: readonly Edit[];
}

export const MUTANTS: Readonly<Record<string, Mutant>> = {
  /** A leader on old disks begins no new history, so terms are used twice. */
  "unnamed-history": {
    system: "whitewater",
    edits: [["packages/raft/dist/core/histories.js", "!distrustsDisks(node) || wasConfirmed", "true"]],
  },
  /** A shard on old disks serves the slots that it has given away since. */
  "stale-slots": {
    system: "kvstore",
    edits: [
      ["systems/kvstore/dist/node/sharding/shard-member.js", "return this.#doubtfulHistory !==", "return false &&"],
      ["systems/kvstore/dist/shards/confirmer.js", "return isOvertaken(record, statuses)", "return false"],
    ],
  },
  /** The witness takes the longer of two histories for the present one. */
  "longer-history": {
    system: "whitewater",
    edits: [["packages/pod/dist/witness/compare.js", "|| hasLeftHistory(disk, witness)", ""]],
  },
  /** A restore onto the disks of an earlier store leaves the members closed. */
  "closed-after-restore": {
    system: "whitewater",
    edits: [
      [
        "packages/pod/dist/witness/record.js",
        "disk.replaces === record.id",
        "$& && (disk.store === record.store || !record.ancestors.some(({ store }) => store === disk.store))",
      ],
    ],
  },
  /** A rehearsal passes for a promotion. */
  "promoted-rehearsal": {
    system: "whitewater",
    edits: [["packages/backup/dist/standby/reopen.js", 'kind === "rehearsal" && order.kind !== "rehearsal"', "false"]],
  },
  /** A restore does not overrule an old claim, which then closes the store. */
  "old-claim": {
    system: "whitewater",
    edits: [["packages/backup/dist/agent/restored.js", "!closing || !restore.isConfirmed", "true"]],
  },
  /** The claim of a move that was given up is never withdrawn, and never expires. */
  "endless-claim": {
    system: "whitewater",
    edits: [
      ["packages/backup/dist/standby/follower.js", "async #withdrawAbandoned() {", "$& return;"],
      ["packages/backup/dist/succession/who-serves.js", "nowMs >= endOf(claim)", "false"],
    ],
  },
};

/** Throws if the code no longer has what an edit replaces. */
export function applyEdits(all: readonly Edit[], path: string, code: string): string {
  const edits = all.filter(([file]) => file === path);
  return edits.reduce((edited, [, text, replacement]) => {
    if (!edited.includes(text)) throw new RangeError(`The simulation needs this in ${path}: ${text}`);
    return edited.replace(text, replacement);
  }, code);
}
