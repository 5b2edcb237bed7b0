/**
 * Compares whitewater's three ways of discovery. Run: npm run bench -- discovery [rounds] [variant...]
 *
 * It measures three things for each variant. First, how long after `kubectl scale` every member's discovery shows the
 * new pod, and the pod votes. Second, how many requests to DNS and the API an idle minute causes. Third, how long
 * writes stop, and a deleted pod stays away, while DNS or the API is unavailable. Takes about ten minutes.
 */

import { cpSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { root } from "@coracle/testing";
import { tempDir } from "./harness/cleanup.ts";
import { pluck } from "./harness/measure.ts";
import { benchmark, type Row, spread, table } from "./harness/report.ts";
import { type BenchCluster, startBenchCluster } from "./parts/cluster.ts";

const VARIANTS = ["dns-srv", "kubernetes-api", "init-container"] as const;
const REPLICAS = 3;
/** Longer than the 30 s between two polls of DNS. */
const IDLE_MS = 60_000;
const OUTAGE_S = 8;
/** A pod that is not seen within this time will never be: DNS caches answers for 30 s, as on a real cluster. */
const SEEN_MS = 45_000;
/** The limit for everything else, which will happen sooner or later. It is long because the machine may be busy. */
const TIMEOUT_MS = 120_000;
const NEW_POD = `whitewater-${REPLICAS}`;

const [, , roundsAsked = "2", ...variantsAsked] = process.argv;
const rounds = Number(roundsAsked);
const variants = VARIANTS.filter((variant) => variantsAsked.length === 0 || variantsAsked.includes(variant));

let coracle: BenchCluster["coracle"];
let kubectl: BenchCluster["kubectl"];

interface Status {
  readonly peers: readonly { readonly name: string; readonly address: string }[];
  readonly raft?: { readonly members: readonly { readonly name: string; readonly isLearner: boolean }[] };
}

const ADDRESSES = "jsonpath={range .items[*]}{.metadata.name} {.status.podIP}{'\\n'}{end}";

async function podAddresses(): Promise<Map<string, string>> {
  const lines = (await kubectl("get", "pods", "-l", "app=whitewater", "-o", ADDRESSES)).trim().split("\n");
  return new Map(lines.map((line) => line.split(" ") as [string, string]));
}

async function statusOf(address: string): Promise<Status | undefined> {
  try {
    const response = await fetch(`http://${address}:8090/v1/status`, { signal: AbortSignal.timeout(500) });
    return (await response.json()) as Status;
  } catch {
    return undefined;
  }
}

/** How many milliseconds it takes until `condition` holds on all `addresses`; undefined if it takes too long. */
async function timeUntil(
  addresses: readonly string[],
  condition: (status: Status) => boolean,
  withinMs = TIMEOUT_MS,
): Promise<number | undefined> {
  const startedAt = performance.now();
  while (performance.now() - startedAt < withinMs) {
    const all = await Promise.all(addresses.map(statusOf));
    if (all.every((status) => status !== undefined && condition(status))) return performance.now() - startedAt;
    await sleep(20);
  }
  return undefined;
}

const isMember =
  (name: string) =>
  ({ raft }: Status): boolean =>
    raft?.members.some((each) => each.name === name && !each.isLearner) ?? false;

/** Like `timeUntil`, for something that must happen. */
async function waitFor(
  what: string,
  addresses: readonly string[],
  condition: (status: Status) => boolean,
): Promise<number> {
  const tookMs = await timeUntil(addresses, condition);
  if (tookMs === undefined) throw new TypeError(`waited ${TIMEOUT_MS / 1000} s in vain for ${what}`);
  return tookMs;
}

async function settled(): Promise<void> {
  await kubectl("rollout", "status", "statefulset", "whitewater", "--timeout=120s");
  const all = await podAddresses();
  await waitFor("all pods to vote", [...all.values()], (status) =>
    [...all.keys()].every((name) => isMember(name)(status)),
  );
}

interface Seen {
  readonly shown: number | undefined;
  readonly member: number;
}

async function timeNewPod(): Promise<Seen> {
  const old = [...(await podAddresses()).values()];
  await kubectl("scale", "statefulset", "whitewater", `--replicas=${REPLICAS + 1}`);
  const isShown = ({ peers }: Status): boolean => peers.some(({ name }) => name === NEW_POD);
  const [shown, member] = await Promise.all([
    timeUntil(old, isShown, SEEN_MS),
    waitFor("the new pod to vote", old, isMember(NEW_POD)),
  ]);
  await kubectl("scale", "statefulset", "whitewater", `--replicas=${REPLICAS}`);
  await kubectl("wait", "--for=delete", `pod/${NEW_POD}`, "--timeout=60s");
  await waitFor("the new pod to be removed", old, (status) => status.raft?.members.length === REPLICAS);
  await kubectl("delete", "pvc", `data-${NEW_POD}`, "--ignore-not-found");
  return { shown, member };
}

/** Stops at the first pod that is never shown, because then no other would be. */
async function timeNewPods(): Promise<readonly Seen[]> {
  const seen: Seen[] = [];
  while (seen.length < rounds && seen.every(({ shown }) => shown !== undefined)) seen.push(await timeNewPod());
  return seen;
}

async function dnsQueries(addresses: readonly string[]): Promise<number> {
  const texts = await Promise.all(
    addresses.map(async (address) => (await fetch(`http://${address}:8090/metrics`)).text()),
  );
  const asked = (text: string): number => Number(/^whitewater_discovery_questions_total (\d+)/m.exec(text)?.[1] ?? 0);
  return texts.reduce((sum, text) => sum + asked(text), 0);
}

/** Only requests for objects are counted, so reading the metrics does not count. */
const apiRequests = async (): Promise<number> =>
  (await kubectl("get", "--raw", "/metrics"))
    .split("\n")
    .filter((line) => line.startsWith("apiserver_request_total") && !line.includes('resource=""'))
    .reduce((sum, line) => sum + Number(line.split(" ").at(-1)), 0);

/** Requests per minute and pod. */
async function idleMinute(): Promise<{ dns: number; api: number }> {
  const addresses = [...(await podAddresses()).values()];
  const before = { dns: await dnsQueries(addresses), api: await apiRequests() };
  await sleep(IDLE_MS);
  const api = (await apiRequests()) - before.api;
  const dns = (await dnsQueries(addresses)) - before.dns;
  const perMinute = 60_000 / IDLE_MS / REPLICAS;
  return { dns: dns * perMinute, api: api * perMinute };
}

interface Writing {
  /** The longest time between two acknowledged writes. */
  stop(): Promise<number>;
}

function startWriting(addresses: readonly string[]): Writing {
  let [gapMs, isOver] = [0, false];
  const write = async (): Promise<void> => {
    let lastAt = performance.now();
    for (let n = 0; !isOver; n++) {
      const url = `http://${addresses[n % addresses.length]}:8090/v1/kv/bench`;
      const put = fetch(url, { method: "PUT", body: String(n), signal: AbortSignal.timeout(1000) });
      const isDone = await put.then((response) => response.text().then(() => response.ok)).catch(() => false);
      if (isDone) {
        gapMs = Math.max(gapMs, performance.now() - lastAt);
        lastAt = performance.now();
      }
      await sleep(5);
    }
  };
  const writing = write();
  return {
    stop: async () => {
      isOver = true;
      await writing;
      return gapMs;
    },
  };
}

/** How long writes stop while `fault` lasts, and how long a pod stays away that is deleted during it. */
async function duringOutage(...fault: string[]): Promise<{ gapMs: number; backMs: number }> {
  const [gone, ...stay] = [...(await podAddresses())].sort(([a], [b]) => (a < b ? 1 : -1));
  const name = gone?.[0] ?? "";
  const writing = startWriting(stay.map(([, address]) => address));
  await coracle("fault", "add", ...fault, "selector=app=whitewater", "--for", String(OUTAGE_S));
  const begunAt = performance.now();
  await kubectl("delete", "pod", name, "--wait=true");
  const deletedAt = performance.now();
  for (;;) {
    const address = (await podAddresses()).get(name);
    if (address && (await statusOf(address))?.raft !== undefined) break;
    if (performance.now() - deletedAt > TIMEOUT_MS) throw new TypeError(`${name} did not come back`);
    await sleep(50);
  }
  const backMs = performance.now() - deletedAt;
  await sleep(OUTAGE_S * 1000 - (performance.now() - begunAt));
  const gapMs = await writing.stop();
  await coracle("fault", "clear");
  await settled();
  return { gapMs, backMs };
}

const ms = (value: number): string => `${Math.round(value)} ms`;

/**
 * The variant's manifests with fewer pods, and with a grace period so short that a removed pod is gone before the next
 * round. It must still be longer than a pod takes to join.
 */
function manifestsOf(variant: string): string {
  const folder = tempDir();
  cpSync(join(root, "systems/whitewater/k8s", variant), folder, { recursive: true });
  const file = join(folder, "statefulset.yaml");
  const text = readFileSync(file, "utf8")
    .replace("replicas: 5", `replicas: ${REPLICAS}`)
    .replace(/^( +)- name: DATA_DIR$/m, '$1- name: REMOVE_AFTER\n$1  value: "10s"\n$&');
  if (!text.includes("REMOVE_AFTER") || !text.includes(`replicas: ${REPLICAS}`))
    throw new TypeError(`${file} is not as expected`);
  writeFileSync(file, text);
  return folder;
}

async function measure(variant: string): Promise<Row> {
  const say = (what: string): void => void process.stderr.write(`${variant}: ${what}\n`);
  const manifests = manifestsOf(variant);
  await kubectl("apply", "-f", manifests);
  await settled();
  say("new pods");
  const seen = await timeNewPods();
  say("idle");
  const idle = await idleMinute();
  say("DNS away");
  const dns = await duringOutage("dns-error", "code=SERVFAIL");
  say("API away");
  const api = await duringOutage("api-hang");
  await kubectl("delete", "-f", manifests);
  await kubectl("wait", "--for=delete", "pod", "-l", "app=whitewater", "--timeout=60s");
  await kubectl("delete", "pvc", "--all");
  const shown = seen.flatMap((each) => each.shown ?? []);
  return [
    variant,
    shown.length < seen.length ? "never" : spread(shown),
    spread(pluck(seen, "member")),
    idle.dns.toFixed(0),
    idle.api.toFixed(0),
    `${ms(dns.gapMs)} / ${ms(dns.backMs)}`,
    `${ms(api.gapMs)} / ${ms(api.backMs)}`,
  ];
}

await benchmark(async () => {
  ({ coracle, kubectl } = await startBenchCluster({}));
  const rows: Row[] = [];
  for (const variant of variants) rows.push(await measure(variant));
  const head = [
    "variant",
    "new pod shown by all, ms",
    "new pod votes, ms",
    "DNS questions a minute and pod",
    "API requests a minute and pod",
    "DNS away: longest gap / pod back",
    "API away: longest gap / pod back",
  ];
  const note = `Median of ${rounds} rounds, ${REPLICAS} pods. Away: ${OUTAGE_S} s, in which one pod is deleted; the gap is between acknowledged writes, "back" from the pod's end to taking part.`;
  return [table(head, rows), note];
});
