/** The shards, their slots and their members, as one member knows them. */
import type { SlotRange, SlotRanges } from "../../shards/slot.ts";
import type { ShardGroup, ShardMember } from "../../shards/topology.ts";
import type { Shards, SlotClaim } from "../../shards/types.ts";
import type { Backend } from "../backend.ts";

export interface ShardLayout extends ShardGroup {
  readonly slots: SlotRanges;
  /** The highest configuration epoch of its slots. */
  readonly epoch: number;
}

/** The reply to CLUSTER LAYOUT. */
export interface Layout {
  /** The member that was asked, and its shard. */
  readonly id: string;
  readonly shard: number;
  /** Absent while the store is being founded, and before 0.2.0. */
  readonly storeId?: string | undefined;
  /** The slots whose keys that member has now. Unlike the rest, this is never out of date. */
  readonly served: SlotRanges;
  /** The shards that have slots or members, in order. */
  readonly shards: readonly ShardLayout[];
}

/** The session whose client is told the layout. */
interface ClientSession {
  readonly address: string;
  readonly isEncrypted: boolean;
  readonly origin: { readonly isExternal: boolean };
  readonly server: { readonly backend: Backend };
}

export function layoutOf(shards: Shards, session: ClientSession): Layout {
  const { topology } = shards;
  const claims = new Map<number, SlotClaim[]>(topology.groups().map(({ shard }) => [shard, []]));
  for (const claim of shards.map()) {
    if (!claims.has(claim.shard)) claims.set(claim.shard, []);
    claims.get(claim.shard)?.push(claim);
  }
  const all = [...claims].map(
    ([shard, own]): ShardLayout => ({
      shard,
      primary: primaryOf(shards, session, shard)?.id,
      members: groupOf(shards, shard)?.members.map((member) => withAnnouncedAddress(member, session)) ?? [],
      slots: rangesOf(own),
      epoch: own.reduce((latest, { epoch }) => Math.max(latest, epoch), 0),
    }),
  );
  const { id } = session.server.backend.log.status();
  return {
    id,
    shard: topology.shard,
    storeId: shards.storeId,
    served: servedRanges(shards),
    shards: all.sort((a, b) => a.shard - b.shard),
  };
}

export const groupOf = ({ topology }: Shards, shard: number): ShardGroup | undefined =>
  topology.groups().find((group) => group.shard === shard);

/** The shard's primary. For this member's own shard it comes from the log, which knows it before Kubernetes does. */
export function primaryOf(shards: Shards, session: ClientSession, shard: number): ShardMember | undefined {
  const group = groupOf(shards, shard);
  const id = shard === shards.topology.shard ? session.server.backend.log.status().primary : group?.primary;
  const member = group?.members.find((candidate) => candidate.id === id);
  return member && withAnnouncedAddress(member, session);
}

/**
 * A client with TLS is told the stable name, which a certificate can have, and so are all if the settings say so. The
 * exception is a program beside the embedded cluster, in no pod: it comes from 127.0.0.1, and can't resolve those names.
 *
 * Each client learns only one name of a member. Lettuce and GLIDE prefer `hostname` to the address, and would then not
 * recognize the target of a MOVED.
 */
function withAnnouncedAddress(member: ShardMember, session: ClientSession): ShardMember {
  const { id, client, hostname } = member;
  const external = session.origin.isExternal ? session.server.backend.externalAddress?.(id) : undefined;
  const isByName = session.isEncrypted || session.server.backend.announcesHostnames;
  if (external || !isByName || hostname === undefined || session.address.startsWith("127.0.0.1:"))
    return { ...member, client: external ?? client, hostname: undefined };
  return { ...member, client: { host: hostname, port: client.port } };
}

export const servedRanges = (shards: Shards): SlotRanges =>
  rangesOf(shards.map().filter(({ first }) => shards.route(first, false).kind === "serve"));

/** Merges adjacent slot ranges. */
function rangesOf(claims: readonly SlotClaim[]): SlotRanges {
  const ranges: SlotRange[] = [];
  for (const { first, last } of claims) {
    const before = ranges.at(-1);
    if (before?.[1] === first - 1) ranges[ranges.length - 1] = [before[0], last];
    else ranges.push([first, last]);
  }
  return ranges;
}
