/** Finds this pod's shard from shard 0's Lease, and prepares its disk. placement.ts has the rules. */

import { readFile, rm } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { checkedJson, damageIn, parseCheckedJson, WITNESS_PATH, type WitnessReport } from "@coracle/base/integrity";
import { dataIdIn, inSyncOf } from "@coracle/lease-log";
import type { HealthServer, kubeLease, Logger } from "@coracle/pod";
import { replaceFile } from "@coracle/wal";
import { systemCode } from "../../errors.ts";
import type { ServerSettings } from "../settings.ts";
import { type Layout, layoutFrom, layoutIn } from "./layout.ts";
import { type FirstLease, type Membership, type Placement, type PlacementInputs, placeMember } from "./placement.ts";
import { type PodName, shardOf } from "./pod-names.ts";
import { readShardSettings } from "./shard-settings.ts";

const MEMBERSHIP_FILE = "shard.json";
const RETRY_MS = 500;
const LEASE_TIMEOUT_MS = 2000;

type LeaseReader = Pick<ReturnType<typeof kubeLease>, "read">;

export interface JoinOptions extends PodName {
  readonly set: string;
  readonly settings: Pick<ServerSettings, "dataDir" | "shardsFile" | "membersPerShardFile">;
  readonly leaseOfShard: (shard: number) => LeaseReader;
  readonly health: Pick<HealthServer, "hold" | "serveJson">;
  readonly logger: Logger;
}

export interface JoinedShard {
  readonly shard: number;
  /** Undefined while the store has no shards. */
  readonly layout: Layout | undefined;
}

/** Retries until the pod may start, and gives the reason for waiting in the log and to the readiness probe. */
export async function joinShard(options: JoinOptions): Promise<JoinedShard> {
  const { settings, health, logger } = options;
  let lastReason = "";
  let previousRenewal: string | undefined;
  for (;;) {
    const lease = await readLease(options.leaseOfShard(0));
    const isRenewed =
      previousRenewal !== undefined && lease?.renewedAt !== undefined && lease.renewedAt !== previousRenewal;
    previousRenewal = lease?.renewedAt;
    const dataId = await readDataId(settings.dataDir);
    const placement = await placementOf(options, { lease, isRenewed, dataId });
    health.serveJson(WITNESS_PATH, () => reportOf(placement) ?? {});
    if (placement.kind === "start-empty") {
      if (dataId !== undefined)
        logger.info("deleting this copy of shard 0's data, which all its members have", { shard: placement.shard });
      await startEmpty(settings.dataDir, placement);
    }
    if (placement.kind !== "wait") return placement;
    const { reason, code } = placement;
    if (reason !== lastReason) logger.warn("this member can't start yet", { reason, ...(code && { code }) });
    lastReason = reason;
    health.hold(reason);
    await delay(RETRY_MS);
  }
}

/** For a pod that can't start on its disk. It names no Lease, since it has no part in one. */
function reportOf(placement: Placement): WitnessReport | undefined {
  if (placement.kind !== "wait" || placement.shard === undefined) return undefined;
  const { shard, reason, code } = placement;
  return { shard, missing: [{ record: MEMBERSHIP_FILE, reason, code, isOnlyCopy: false }] };
}

async function placementOf(
  { set, ordinal, namedShard, settings, leaseOfShard }: JoinOptions,
  observed: Pick<PlacementInputs, "lease" | "isRenewed" | "dataId">,
): Promise<Placement> {
  const stored = await readMembership(settings.dataDir);
  const membership = stored === "damaged" ? undefined : stored;
  const layout = observed.lease?.layout;
  const shard = layout && (membership?.shard ?? shardOf({ ordinal, namedShard }, layout));
  const ownLease = shard === undefined ? undefined : await readLease(leaseOfShard(shard));
  return placeMember({
    set,
    ordinal,
    namedShard,
    settings: readShardSettings(settings),
    membership,
    isMembershipDamaged: stored === "damaged",
    shardDataId: ownLease?.data?.dataId,
    ...observed,
  });
}

/** A damaged log is repaired once the member has started. Here it must only not count as an empty disk. */
const readDataId = (dataDir: string): Promise<string | undefined> =>
  dataIdIn(join(dataDir, "log")).catch((error: unknown) => (damageIn(error) ? "unreadable" : Promise.reject(error)));

type ReadLease = FirstLease & { readonly renewedAt: string | undefined };

const readLease = (access: LeaseReader): Promise<ReadLease | undefined> =>
  access.read(AbortSignal.timeout(LEASE_TIMEOUT_MS)).then(
    (lease) => ({
      layout: layoutIn(lease?.metadata?.annotations),
      data: inSyncOf(lease?.metadata?.annotations),
      renewedAt: lease?.spec?.holderIdentity ? lease.spec.renewTime : undefined,
    }),
    () => undefined,
  );

/** The membership is written last. So after a crash, what is left of the data is deleted at the next start. */
async function startEmpty(dataDir: string, { shard, layout }: JoinedShard & { layout: Layout }) {
  for (const folder of ["state", "log"]) await rm(join(dataDir, folder), { recursive: true, force: true });
  await writeMembership(dataDir, { shard, ...layout });
}

export const writeMembership = (dataDir: string, membership: Membership): Promise<unknown> =>
  replaceFile(join(dataDir, MEMBERSHIP_FILE), [Buffer.from(`${checkedJson(membership)}\n`)]);

/** Every member of a shard writes the file again once it has started, which repairs it. */
async function readMembership(dataDir: string): Promise<Membership | "damaged" | undefined> {
  const path = join(dataDir, MEMBERSHIP_FILE);
  try {
    const { shard, membersPerShard, shards, statefulSetPerShard } = parseCheckedJson(
      await readFile(path, "utf8"),
      path,
    );
    const layout = layoutFrom(Number(membersPerShard), Number(shards), statefulSetPerShard === true);
    return layout && Number.isInteger(shard) ? { shard: Number(shard), ...layout } : "damaged";
  } catch (error) {
    if (systemCode(error) === "ENOENT") return undefined;
    if (damageIn(error)) return "damaged";
    throw error;
  }
}
