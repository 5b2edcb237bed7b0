/** Looks at the sequencers, volumes and Secrets of a rollup that may be partly down. */
import { type BackupContext, readOutput, type Workload } from "@coracle/backup";
import { type Address, toChecksumAddress } from "@coracle/evm";
import { ifFound, isPodReady, mainContainerName, mainContainerStatus, nameOf, resources } from "@coracle/kube";
import type { Pod } from "kubernetes-types/core/v1.js";
import { CONTAINER, NODES } from "../backup/context.ts";
import { isCount } from "../backup/header.ts";
import { ownName } from "../names.ts";
import type { SequencerStatus } from "../operator/status.ts";

/** Earlier releases lack the optional fields. */
export type LiveStatus = Pick<SequencerStatus, "id" | "height" | "committed"> &
  Partial<Pick<SequencerStatus, "accounts" | "storeId" | "payouts">>;

export const isRunning = (pod: Pod): boolean =>
  !pod.metadata?.deletionTimestamp && mainContainerStatus(pod)?.state?.running !== undefined;

/** The pods of this program that run, ready ones first. */
export async function runningPods(context: BackupContext, app = CONTAINER): Promise<readonly Pod[]> {
  const { kube, namespace } = context;
  const { items } = await kube.list(resources.pods, { namespace, labelSelector: `app=${ownName(context, app)}` });
  return items.filter(isRunning).sort((a, b) => Number(isPodReady(b)) - Number(isPodReady(a)));
}

const HEALTH_SCRIPT = `
const url = "http://127.0.0.1:" + (process.env.HEALTH_PORT || 9595) + process.argv[1];
console.log(await (await fetch(url, { signal: AbortSignal.timeout(10_000) })).text());`;

/** What a sequencer or a node serves at this path of its health port. Undefined if it does not answer. */
export async function healthIn<T>(context: BackupContext, pod: Pod, path: string): Promise<T | undefined> {
  const target = { name: nameOf(pod), container: mainContainerName(pod) };
  const command = ["node", "--input-type=module", "-e", HEALTH_SCRIPT, path];
  try {
    return JSON.parse((await readOutput(context, target, command)).stdout);
  } catch {
    return undefined;
  }
}

export async function statusIn<T>(context: BackupContext, pod: Pod): Promise<T | undefined> {
  const status = await healthIn<T & { height?: unknown }>(context, pod, "/status");
  return isCount(status?.height) ? status : undefined;
}

/** The status of the first sequencer that answers and has blocks. */
export async function liveStatus(context: BackupContext): Promise<LiveStatus | undefined> {
  for (const pod of await runningPods(context)) {
    const status = await statusIn<LiveStatus>(context, pod);
    if (status?.height) return status;
  }
  return undefined;
}

/** The last batch that a sequencer of the rollup with this first account has seen on Bitcoin; 0 if none says. */
export const committedBatchOf = (live: LiveStatus | undefined, firstAccount: Address | undefined): number =>
  firstAccount && live?.accounts?.[0] === toChecksumAddress(firstAccount) ? live.committed : 0;

/** The pods that have this volume, whether or not they exist. `set` is as in the manifests. A pending PVC has none yet. */
export async function podsWithVolume(context: BackupContext, volume: string, set: string): Promise<readonly string[]> {
  const { kube, namespace } = context;
  const { items } = await kube.list(resources.persistentVolumeClaims, { namespace });
  const pattern = new RegExp(`^${volume}-(${ownName(context, set)}-\\d+)$`);
  return items
    .filter(({ status }) => status?.phase !== "Pending")
    .flatMap((claim) => pattern.exec(nameOf(claim))?.[1] ?? []);
}

/** The values that are not empty, as text. */
export async function secretValues(
  { kube, namespace }: BackupContext,
  name: string,
): Promise<Readonly<Record<string, string>>> {
  const secret = await kube.get(resources.secrets, name, { namespace }).catch(ifFound);
  const entries = Object.entries(secret?.data ?? {}).map(([key, value]) => [
    key,
    Buffer.from(value, "base64").toString().trim(),
  ]);
  return Object.fromEntries(entries.filter(([, value]) => value));
}

/** Every workload whose pods serve wallets through the nodes' Service. */
export async function nodeWorkloads(context: BackupContext): Promise<readonly Workload[]> {
  const { kube, namespace } = context;
  const found: Workload[] = [];
  for (const kind of [resources.statefulSets, resources.deployments] as Workload["kind"][])
    for (const object of (await kube.list(kind, { namespace })).items)
      if (object.spec?.template.metadata?.labels?.app === ownName(context, NODES)) found.push({ kind, object });
  return found;
}
