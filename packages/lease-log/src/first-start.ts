/**
 * With `bootstrapWaitMs: Infinity`, an empty member founds a group only once all its peers say that they are empty. But
 * discovery misses a pod that has no address yet, although its volume may hold the data. This waits for those too.
 */
import { firstBootWait, readRecord, writtenOffIn } from "./core/in-sync-record.ts";
import { REPORT_RETRY_MS } from "./core/reports.ts";
import { DEFAULT_ANNOTATION } from "./driver/settings.ts";
import type { Candidacy, ObservedLease, PeerDirectory } from "./types.ts";

export interface FirstStartOptions {
  readonly id: string;
  readonly peers: Pick<PeerDirectory, "peers">;
  /** The members that have a volume. It is only called before a group is founded, and again if it rejects. */
  readonly volumeOwners: () => Promise<readonly string[]>;
}

const RETRY_MS = 500;

/** Whether this answer of `candidacy` would found a new group. */
export function isFirstStart(candidacy: Candidacy): boolean {
  const text = "abstain" in candidacy ? undefined : candidacy.annotations?.[DEFAULT_ANNOTATION];
  if (!text) return false;
  const annotations = { [DEFAULT_ANNOTATION]: text };
  return readRecord({ holder: undefined, epoch: 0, annotations }, DEFAULT_ANNOTATION)?.epoch === 0;
}

/** Returns a filter for the answers of `candidacy`. */
export function guardFirstStart({
  id,
  peers,
  volumeOwners,
}: FirstStartOptions): (lease: ObservedLease | undefined, candidacy: Candidacy) => Candidacy {
  let owners: readonly string[] | undefined;
  let whyUnknown = "looking for the volumes of other members";
  let isLookingUp = false;
  const lookUp = async (): Promise<void> => {
    isLookingUp = true;
    owners = await volumeOwners().catch((error: unknown) => {
      whyUnknown = `the volumes of other members are unknown: ${String(error)}`;
      return undefined;
    });
    isLookingUp = false;
  };
  return (lease, candidacy) => {
    if (!isFirstStart(candidacy)) return candidacy;
    const settled = [id, ...peers.peers().map((peer) => peer.id), ...writtenOffIn(lease, DEFAULT_ANNOTATION)];
    const unseen = owners?.filter((owner) => !settled.includes(owner));
    if (unseen?.length === 0) return candidacy;
    if (!isLookingUp) void lookUp();
    return unseen
      ? { abstain: firstBootWait(unseen, DEFAULT_ANNOTATION), retryMs: RETRY_MS }
      : { abstain: whyUnknown, retryMs: REPORT_RETRY_MS };
  };
}
