/** Waits after a restore until the pods serve the backup's last block, so that wallets get the restored chain. */
import { type BackupContext, podsOf, readOutput, replicasOf, type Workload, waitFor } from "@coracle/backup";
import { INTEGRITY_PATH, type IntegrityReport } from "@coracle/base/integrity";
import { isPodReady, mainContainer, nameOf } from "@coracle/kube";
import type { Pod } from "kubernetes-types/core/v1.js";
import { NODES } from "../backup/context.ts";
import type { CheckStatus } from "../checks/checker.ts";
import type { RecordedVaults } from "../custody/record.ts";
import { MojaveError } from "../errors.ts";
import { ownName } from "../names.ts";
import { healthIn, isRunning, statusIn } from "./cluster.ts";

export interface LastBlock {
  /** The folders with former data that may have another key. */
  readonly keptIn?: readonly string[];
  /** What the comparison with Bitcoin has found and added. Undefined if there was none. */
  readonly caughtUp?: string;
  readonly height: number;
  /** Older sequencers print neither `hash` nor `vaults`. */
  readonly hash?: string;
  readonly vaults?: RecordedVaults;
}

/** Prints the hash of a block. Its arguments are the port of JSON-RPC and the height. */
const BLOCK_HASH_SCRIPT = `
const [port, height] = process.argv.slice(1);
const params = ["0x" + Number(height).toString(16), false];
const body = JSON.stringify({ jsonrpc: "2.0", id: 1, method: "eth_getBlockByNumber", params });
const headers = { "content-type": "application/json" };
const answer = await fetch("http://127.0.0.1:" + port, { method: "POST", headers, body, signal: AbortSignal.timeout(10_000) });
console.log((await answer.json()).result?.hash ?? "");`;

/** Resolves once all pods of the workloads are ready and have this block. Rejects if one has another, or refuses it. */
export async function untilServed(
  context: BackupContext,
  workloads: readonly Workload[],
  last: LastBlock,
): Promise<void> {
  const podCount = workloads.reduce((sum, workload) => sum + replicasOf(workload), 0);
  const serving = new Set<string>();
  const reasons = new Map<string, string>();
  const awaited = () =>
    [`${podCount} sequencers and nodes to serve block ${last.height}`, ...reasons.values()].join("; ");
  const awaitedPods = async (): Promise<Pod[]> => {
    const pods = (await Promise.all(workloads.map((workload) => podsOf(context, workload)))).flat();
    // The selectors of two workloads of nodes may overlap.
    return [...new Map(pods.map((pod) => [nameOf(pod), pod])).values()].filter((pod) => !serving.has(nameOf(pod)));
  };
  const allServe = async (): Promise<boolean> => {
    reasons.clear();
    for (const pod of await awaitedPods())
      if (isPodReady(pod) && (await serves(context, pod, last))) serving.add(nameOf(pod));
      else reasons.set(nameOf(pod), await whyNotServing(context, pod));
    return serving.size >= podCount;
  };
  await waitFor(context, awaited, allServe, async () => progressOf(context, await awaitedPods(), last));
}

/** Blocks after the backup's don't count, or a pod that follows but never gets ready would be awaited for ever. */
async function progressOf(context: BackupContext, pods: readonly Pod[], last: LastBlock) {
  const figures: Record<string, number> = {};
  for (const pod of pods) {
    const { copiedBytes = 0, digests = [] } = (await healthIn<IntegrityReport>(context, pod, INTEGRITY_PATH)) ?? {};
    figures[`bytes of ${nameOf(pod)}`] = copiedBytes;
    figures[`blocks of ${nameOf(pod)}`] = Math.min(last.height, Math.max(0, ...digests.map(({ index }) => index)));
  }
  return figures;
}

/** Rejects if a node refuses the chain, since waiting does not help then. */
async function whyNotServing(context: BackupContext, pod: Pod): Promise<string> {
  const isAsked = pod.metadata?.labels?.app === ownName(context, NODES) && isRunning(pod);
  const status = isAsked ? await statusIn<{ height: number; checks?: CheckStatus }>(context, pod) : undefined;
  if (!status) return `${nameOf(pod)} is not ready`;
  const { height, checks } = status;
  const text = `${nameOf(pod)} is at block ${height}${checks?.reason ? `: ${checks.reason}` : ""}`;
  if (checks?.state === "refused") throw new MojaveError("refused", text);
  return text;
}

async function serves(context: BackupContext, pod: Pod, { height, hash }: LastBlock): Promise<boolean> {
  const container = mainContainer(pod);
  const port = container?.ports?.find(({ name }) => name === "http")?.containerPort;
  if (!container || !port)
    throw new MojaveError("config", `${nameOf(pod)} has no port named http, so it can't be asked.`);
  const command = ["node", "--input-type=module", "-e", BLOCK_HASH_SCRIPT, String(port), String(height)];
  const { code, stdout } = await readOutput(context, { name: nameOf(pod), container: container.name }, command);
  const found = stdout.trim();
  if (code !== 0 || found === "") return false;
  if (found === (hash ?? found)) return true;
  throw new MojaveError(
    "invalid",
    `${nameOf(pod)} serves another chain: its block ${height} is ${found}, not ${hash}.`,
  );
}
