/** The sentences about a store's successor and parent. */
import { formatTime } from "@coracle/base";
import type { LackedWrites, SuccessionStatus, Successor } from "./status.ts";

/** What the clients of a closed store are told. */
export const closingReason = ({ store, place }: Pick<Successor, "store" | "place">): string =>
  `store ${store} in ${place} has taken over`;

const describeLack = ({ shard, firstIndex, lastIndex, fromMs, toMs }: LackedWrites): string =>
  `shard ${shard}: entries ${firstIndex} to ${lastIndex}, from ${formatTime(fromMs)} to ${formatTime(toMs)}`;

export function notesOf(system: string, store: string, status: Omit<SuccessionStatus, "notes">): string[] {
  const { successor, promotion, isParentServing, isParentUntold } = status;
  if (successor) return successorNotes(system, store, successor);
  if (isParentUntold)
    return [
      `Store ${promotion?.parent} can't be told that this one has taken its place, because its archive can't be written. If it returns, it serves clients too.`,
    ];
  if (!isParentServing) return [];
  return [
    `Store ${promotion?.parent}, whose place this one has taken, is still archived and has not closed itself. It may serve clients: upgrade or stop it.`,
  ];
}

function successorNotes(system: string, store: string, successor: Successor): string[] {
  const { isClosed, lacks, claimedAtMs } = successor;
  const since = `${closingReason(successor)} at ${formatTime(claimedAtMs)}`;
  if (!isClosed) return [`This store may still serve clients, although ${since}. The agent is closing it.`];
  const closed = `This store is closed: ${since}.`;
  if (!lacks) return [closed, `That promotion is not finished. To call it off, run here: coracle promote ${system}`];
  if (lacks.length === 0) return [closed, "That store has all the writes of this one."];
  return [
    closed,
    `That store lacks the last writes of this one: ${lacks.map(describeLack).join("; ")}.`,
    `They stay in the archive. To read them, bring up a store in another namespace, and restore into it with --from, the key and --store ${store}.`,
  ];
}
