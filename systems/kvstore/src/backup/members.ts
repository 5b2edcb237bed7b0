/** Finds the member to back up when a host name resolves to several members. */
import { lookup } from "node:dns/promises";
import type { Target } from "../client/client.ts";
import { type MemberStatus, readStatus } from "../client/status.ts";
import { KvStoreError } from "../errors.ts";

/** At most this many members behind one name are asked. */
const MAX_MEMBERS = 100;
/** A replica that has not been up to date for longer is not copied. A failover takes less. */
const MAX_STALE_MS = 30_000;

interface FoundMember {
  readonly target: Target;
  readonly status: MemberStatus;
}

/**
 * Finds the member to copy: the in-sync replica with the newest data or, if there is none, the primary. `target.host`
 * may stand for any number of members, like the name of a headless Service. Rejects with `connection` if no member
 * answers.
 */
export const findReplica = async (
  target: Target,
  isUsable: (member: Target) => boolean = () => true,
): Promise<Target> => replicaAmong((await targetsBehind(target)).filter(isUsable), `behind ${target.host}`);

/** Like `findReplica`, among these members. `where` describes them in the error. */
export async function replicaAmong(targets: readonly Target[], where: string): Promise<Target> {
  const chosen = chooseMember(await reachableAmong(targets));
  if (chosen) return chosen.target;
  throw new KvStoreError(
    "connection",
    `No member ${where} is the primary or in sync with it. Try again when kvstore status names a primary.`,
  );
}

/**
 * A replica's own in-sync set is the last that it has heard of, and on an old disk that names it too. So it must also
 * have been up to date lately, and a primary that answers has the last word.
 */
export function chooseMember<T extends Pick<FoundMember, "status">>(found: readonly T[]): T | undefined {
  const [primary] = found
    .filter(({ status }) => status.role === "primary")
    .sort((a, b) => b.status.epoch - a.status.epoch);
  const isInSync = (member: T): boolean =>
    (primary ?? member).status.inSync.includes(member.status.id) && staleness(member) <= MAX_STALE_MS;
  const replicas = found.filter((member) => member.status.role === "replica" && isInSync(member));
  return replicas.sort((a, b) => staleness(a) - staleness(b))[0] ?? primary;
}

/** JSON has no Infinity, so an unknown staleness arrives as null. */
const staleness = ({ status }: Pick<FoundMember, "status">): number => status.staleMs ?? Number.POSITIVE_INFINITY;

async function targetsBehind(target: Target): Promise<Target[]> {
  if (target.tunnel) return (await target.tunnel.members()).slice(0, MAX_MEMBERS).map((host) => ({ ...target, host }));
  const addresses = await lookup(target.host, { all: true }).catch((cause: unknown) => {
    throw new KvStoreError("connection", `The name ${target.host} can't be resolved.`, { cause });
  });
  const tls = target.tls && { ...target.tls, name: target.tls.name ?? target.host };
  return addresses.slice(0, MAX_MEMBERS).map(({ address }) => ({ ...target, host: address, tls }));
}

async function reachableAmong(targets: readonly Target[]): Promise<FoundMember[]> {
  const answers = await Promise.allSettled(
    targets.map(async (each) => ({ target: each, status: await readStatus(each) })),
  );
  const found = answers.flatMap((answer) => (answer.status === "fulfilled" ? [answer.value] : []));
  const [first] = answers;
  if (found.length === 0 && first?.status === "rejected") throw first.reason;
  return found;
}
