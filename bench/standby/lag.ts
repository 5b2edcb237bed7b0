/** The time from a write's acknowledgement until all copies have it. It goes by indexes, not by the standby's own figure. */
import { setTimeout as sleep } from "node:timers/promises";
import type { StandbyStatus } from "@coracle/backup/archive";
import { nameOf, resources } from "@coracle/kube";
import type { Cluster } from "../lifetime/cluster.ts";
import type { Site } from "./site.ts";
import type { Writer } from "./writer.ts";

const POLL_MS = 100;
const MAX_LAG_MS = 600_000;

/** Resolves with a function that asks the one pod with these labels. */
async function askerOf({ kube, namespace }: Cluster, labelSelector: string, path: string) {
  const [pod] = (await kube.list(resources.pods, { namespace, labelSelector })).items;
  if (!pod) throw new RangeError(`No pod has ${labelSelector}.`);
  const proxy = `/api/v1/namespaces/${namespace}/pods/${nameOf(pod)}:8080/proxy`;
  return () => kube.raw<unknown>({ method: "GET", path: proxy + path });
}

export async function measureLag(writer: Writer, source: Site, standby: Site, durationMs: number) {
  const askPrimary = await askerOf(source.cluster, "role=master", "/metrics");
  const askAgent = await askerOf(standby.cluster, "app=kvstore-backup-agent", "/standby");
  await writer.first;
  const startMs = Date.now();
  const waiting: { readonly atMs: number; readonly index: number }[] = [];
  const lagsMs: number[] = [];
  for (; Date.now() < startMs + durationMs || waiting.length > 0; await sleep(POLL_MS)) {
    if (Date.now() < startMs + durationMs) {
      const atMs = writer.batches.at(-1)?.atMs ?? startMs;
      waiting.push({ atMs, index: Number(/^kvstore_commit_index\S* (\d+)/m.exec(String(await askPrimary()))?.[1]) });
    }
    const { members } = (await askAgent()) as StandbyStatus;
    const reached = members.length < 3 ? 0 : Math.min(...members.map(({ index }) => index ?? 0));
    for (; waiting[0] && waiting[0].index <= reached; waiting.shift()) lagsMs.push(Date.now() - waiting[0].atMs);
    if (waiting[0] && Date.now() - waiting[0].atMs > MAX_LAG_MS) throw new RangeError("The standby does not follow.");
  }
  const counted = writer.batches.filter(({ atMs }) => atMs > startMs && atMs <= startMs + durationMs);
  return { lagsMs, writesPerSecond: (1000 * counted.reduce((sum, { keys }) => sum + keys.length, 0)) / durationMs };
}
