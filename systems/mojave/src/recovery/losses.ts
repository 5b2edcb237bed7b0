/** Answers "what would be lost?" before volumes are deleted or a backup is restored. */
import type { BackupContext, DestructiveAction, Loss } from "@coracle/backup";
import { ifFound, isPodReady, nameOf, resources } from "@coracle/kube";
import { inSyncOf } from "@coracle/lease-log";
import {
  LEASE,
  NODES,
  SEQUENCER_SECRET,
  SEQUENCER_VOLUME,
  SEQUENCERS,
  SIGNER_KEY_VOLUME,
  SIGNER_KEYS_SECRET,
  SIGNERS,
} from "../backup/context.ts";
import { ownName } from "../names.ts";
import { liveStatus, podsWithVolume, runningPods, secretValues, statusIn } from "./cluster.ts";
import { findRestoreLosses } from "./restore-losses.ts";

/** Pods with the same setting prune at slightly different times. */
const PRUNING_MARGIN = 1_000;
const SEQUENCERS_KEY: Loss = {
  kind: "keys",
  text: "The sequencers' key would be deleted. It holds the coins for Bitcoin's fees, and without signers all deposits.",
};

export function findLosses(context: BackupContext, action: DestructiveAction): Promise<readonly Loss[]> {
  if (action.kind === "restore") return findRestoreLosses(context, action);
  return action.pods ? lossesOfPods(context, action.pods) : lossesOfAll(context);
}

async function lossesOfAll(context: BackupContext): Promise<readonly Loss[]> {
  const losses: Loss[] = [];
  if ((await podsWithVolume(context, SEQUENCER_VOLUME, SEQUENCERS)).length > 0) {
    const live = await liveStatus(context);
    losses.push(
      { kind: "data", text: `The rollup's ${live ? `${live.height} ` : ""}blocks would be deleted.` },
      SEQUENCERS_KEY,
    );
  } else if ((await secretValues(context, ownName(context, SEQUENCER_SECRET)))["private-key"])
    losses.push(SEQUENCERS_KEY);
  const onVolumes = await podsWithVolume(context, SIGNER_KEY_VOLUME, SIGNERS);
  const inSecret = Object.keys(await secretValues(context, ownName(context, SIGNER_KEYS_SECRET)));
  return [...losses, ...signerLosses([...new Set([...onVolumes, ...inSecret])])];
}

async function lossesOfPods(context: BackupContext, pods: readonly string[]): Promise<readonly Loss[]> {
  const signers = await podsWithVolume(context, SIGNER_KEY_VOLUME, SIGNERS);
  const losses = [...signerLosses(signers.filter((name) => pods.includes(name)))];
  const bitcoin = ownName(context, "bitcoin-0");
  if (pods.includes(bitcoin))
    losses.push({
      kind: "unsafe",
      text: `${bitcoin} has the only copy of the Bitcoin chain for tests, with all deposits. Keep its disk.`,
    });
  const isOf = (set: string, pod: string) => pod.startsWith(`${ownName(context, set)}-`);
  const holders = pods.filter((name) => isOf(SEQUENCERS, name) || isOf(NODES, name));
  if (holders.length === 0) return losses;
  const survivors = await inSyncSequencers(context, pods);
  if (survivors.length > 0) return [...losses, ...(await historyLosses(context, holders))];
  const text = `No other sequencer is ready and in sync, so ${holders.join(", ")} may have the only copy of the newest blocks.`;
  losses.push({ kind: "data", text });
  if (holders.some((name) => isOf(SEQUENCERS, name))) losses.push(SEQUENCERS_KEY);
  return losses;
}

/** The ready members of the Lease's in-sync set. Each has every block that anybody has seen. */
async function inSyncSequencers(context: BackupContext, except: readonly string[]): Promise<readonly string[]> {
  const lease = await context.kube
    .get(resources.leases, ownName(context, LEASE), { namespace: context.namespace })
    .catch(ifFound);
  const members = inSyncOf(lease?.metadata?.annotations)?.members ?? [];
  const ready = (await runningPods(context)).filter(isPodReady).map(nameOf);
  return ready.filter((name) => members.includes(name) && !except.includes(name));
}

/** Where pods prune differently, one may be the last that has the old blocks. */
async function historyLosses(context: BackupContext, deleted: readonly string[]): Promise<readonly Loss[]> {
  const pods = [...(await runningPods(context)), ...(await runningPods(context, NODES))];
  const oldestIn = async (candidates: typeof pods) => {
    let oldest = Number.POSITIVE_INFINITY;
    for (const pod of candidates)
      if (oldest > 1)
        oldest = Math.min(oldest, (await statusIn<{ oldestBlock?: number }>(context, pod))?.oldestBlock ?? oldest);
    return oldest;
  };
  const kept = await oldestIn(pods.filter((pod) => isPodReady(pod) && !deleted.includes(nameOf(pod))));
  if (kept === 1 || !Number.isFinite(kept)) return [];
  const lost = await oldestIn(pods.filter((pod) => deleted.includes(nameOf(pod))));
  if (lost + PRUNING_MARGIN >= kept) return [];
  return [
    {
      kind: "unsafe",
      text: `All others have pruned blocks ${lost} to ${kept - 1}. First let another node copy them from ${deleted.join(", ")}.`,
    },
  ];
}

function signerLosses(pods: readonly string[]): readonly Loss[] {
  if (pods.length === 0) return [];
  return [
    {
      kind: "keys",
      text: `The multisig keys of ${pods.join(", ")} would be deleted. They may hold deposits, and are in no backup.`,
    },
  ];
}
