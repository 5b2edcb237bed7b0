/** What the members' answers say about their copies. Pure. */
import { inShard, shardsOf } from "../install/decide.ts";
import type { Member } from "../install/links.ts";
import type { CopyState } from "../install/standby-protocol.ts";
import type { ShardFacts } from "../source.ts";

export const copyOf = ({ status }: Member): CopyState | undefined => status.standby?.copy;

export const copiesOf = (members: readonly Member[], store?: string): CopyState[] =>
  members.flatMap((member) => {
    const copy = copyOf(member);
    return copy?.shard === member.shard && copy.store === (store ?? copy.store) ? copy : [];
  });

export function factsOf(members: readonly Member[], store: string): ShardFacts[] {
  return shardsOf(members).flatMap((shard) => {
    const [last] = copiesOf(inShard(members, shard), store).sort((a, b) => a.position.index - b.position.index);
    return last ? { shard, details: last.details } : [];
  });
}

/** Copies with the same mark have the same entries. */
export const markOf = ({ store, shard, timeline, position }: CopyState): string =>
  [store, shard, timeline, position.epoch, position.index].join(" ");

export function areInStep(members: readonly Member[]): boolean {
  const copies = copiesOf(members);
  return copies.length === members.length && new Set(copies.map(markOf)).size === 1;
}

/** Why a member can't keep a copy now, as a sentence. */
export function whyUnable({ id, status }: Member): string | undefined {
  const { kind, reason, emptyStore, job, standby } = status;
  if (!standby) return `${id} runs a release that can't be a standby.`;
  if (emptyStore !== undefined) return `${id} serves clients, so it is no standby. It must start with STANDBY=true.`;
  if (job && !job.promotion) return `${id} is being restored.`;
  return kind === "waiting" ? undefined : `${id} ${reason ?? "has data"}.`;
}

/** Of the members of one shard that were scrubbed at the same entry: those without a majority for their digest. */
export function outvoted<M extends Member>(members: readonly M[]): M[] {
  const keyOf = (member: Member) => {
    const { store, timeline, scrubbed } = copyOf(member) ?? {};
    return scrubbed && `${store} ${timeline} ${scrubbed.index}`;
  };
  const digestOf = (member: Member) => copyOf(member)?.scrubbed?.digest;
  if (members.some((member) => copyOf(member)?.isScrubbing)) return [];
  return members.filter((member) => {
    const peers = members.filter((other) => keyOf(member) !== undefined && keyOf(other) === keyOf(member));
    return peers.length > 0 && 2 * peers.filter((other) => digestOf(other) === digestOf(member)).length <= peers.length;
  });
}
