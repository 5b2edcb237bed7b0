/** An embedded cluster of some checkout, which is reached only as a user reaches it: by commands and by its API. */
import { type SpawnOptions, spawn } from "node:child_process";
import { realpathSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { messageOf } from "@coracle/base";
import { connectKube, type KubeClient, resource, resources } from "@coracle/kube";
import { defer, tempDir } from "../harness/cleanup.ts";
import { killTree, treeCpuSeconds } from "../harness/processes.ts";
import type { Manifest } from "./manifests.ts";

const CORACLE = "packages/cli/bin/coracle.js";
const POLL_MS = 200;
/** Long enough for the buffers of a transfer to fill, so that its other end is surely in the middle of it. */
const HANG_MS = 1500;

export interface Command {
  /** All that it has printed so far. */
  output(): string;
  stdout(): string;
  isRunning(): boolean;
  /** Lets it hang for a while, and then sends the signal. Resolves once it has ended. */
  interrupt(signal: NodeJS.Signals): Promise<void>;
  /** Resolves with its standard output. Rejects unless it exits with 0. */
  readonly done: Promise<string>;
}

export interface ClusterOptions {
  /** A folder of Coracle that is built. */
  readonly checkout: string;
  readonly namespace: string;
  /** For each wait. */
  readonly timeoutMs: number;
  /** Ends all waits and commands. */
  readonly signal: AbortSignal;
}

export interface Cluster extends ClusterOptions {
  readonly pid: number;
  readonly home: string;
  readonly kube: KubeClient;
  coracle(...args: string[]): Command;
  /** Runs another program of the checkout, by its path there. */
  run(program: string, ...args: string[]): Command;
  /** Of the cluster, its pods, this process and its commands. */
  cpuSeconds(): number;
  /** Ends its process and its pods. Its home stays. */
  stop(): Promise<void>;
}

/** The cluster is killed and deleted at the end of the scope. Commands run in its home. */
export async function startCluster(options: ClusterOptions, home = tempDir()): Promise<Cluster> {
  // The build that ./coracle would run now. A run keeps to it, also if the checkout changes.
  const programs = realpathSync(join(options.checkout, "node_modules/.cache/coracle/current"));
  writeFileSync(join(home, "config.yaml"), "restartBackoffMs: 200\ndnsCacheSeconds: 0\n");
  const start = startCommand(join(programs, CORACLE), ["cluster", "start", "--json"], spawnOptions(home, options));
  const { pid } = JSON.parse(await start.done) as { pid: number };
  let isStopped = false;
  defer(() => isStopped || killTree(pid));
  const cluster = await clusterIn(home, programs, pid, options);
  return {
    ...cluster,
    async stop() {
      await cluster.stop();
      isStopped = true;
    },
  };
}

const spawnOptions = (home: string, { signal }: ClusterOptions) => ({
  env: { ...process.env, CORACLE_HOME: home, KUBECONFIG: join(home, "kubeconfig"), NODE_EXTRA_CA_CERTS: "" },
  cwd: home,
  signal,
});

/** Connects to a cluster that runs. */
export async function clusterIn(
  home: string,
  programs: string,
  pid: number,
  options: ClusterOptions,
): Promise<Cluster> {
  const run = (program: string, ...args: string[]) =>
    startCommand(join(programs, program), args, spawnOptions(home, options));
  const coracle = (...args: string[]) => run(CORACLE, ...args);
  const kube = await connectKube({ env: spawnOptions(home, options).env, userAgent: "lifetime" });
  defer(() => kube.close());
  return {
    ...{ ...options, pid, home, kube, coracle, run },
    cpuSeconds: () => treeCpuSeconds(process.pid) + treeCpuSeconds(pid),
    stop: async () => void (await coracle("cluster", "stop").done),
  };
}

function startCommand(program: string, args: readonly string[], options: SpawnOptions): Command {
  const child = spawn(process.execPath, [program, ...args], {
    ...options,
    killSignal: "SIGKILL",
    stdio: ["ignore", "pipe", "pipe"],
  });
  let [stdout, output] = ["", ""];
  child.stdout.on("data", (chunk) => (stdout += chunk));
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (chunk) => (output += chunk));
  const done = new Promise<string>((resolve, reject) => {
    child.on("error", reject).on("close", (code) => {
      if (code === 0) resolve(stdout);
      else reject(new RangeError(`\`${args.join(" ")}\` ended with ${code}: ${output.slice(-1000).trim()}`));
    });
  });
  const ended = done.catch(() => {});
  return {
    stdout: () => stdout,
    done,
    output: () => output,
    isRunning: () => child.exitCode === null && child.signalCode === null,
    async interrupt(name) {
      child.kill("SIGSTOP");
      await sleep(HANG_MS);
      child.kill(name);
      child.kill("SIGCONT");
      await ended;
    },
  };
}

export async function apply({ kube, namespace }: Cluster, manifests: readonly Manifest[]): Promise<void> {
  for (const manifest of manifests) {
    const plural = `${manifest.kind.toLowerCase().replace(/y$/, "ie").replace(/ss$/, "sse")}s`;
    const kind = resource(manifest.apiVersion, plural, { namespaced: !/^(Namespace|Cluster)/.test(manifest.kind) });
    const options = { namespace, type: "apply", fieldManager: "lifetime", force: true } as const;
    await kube.patch(kind, manifest.metadata.name, manifest, options);
  }
}

/** Repeats `attempt` while it fails or returns false. */
export async function waitFor<T>(
  { signal, timeoutMs }: Pick<Cluster, "signal" | "timeoutMs">,
  what: string,
  attempt: () => T | false | Promise<T | false>,
): Promise<T> {
  let reason = "";
  for (const deadline = performance.now() + timeoutMs; performance.now() < deadline;) {
    try {
      const result = await attempt();
      if (result !== false) return result;
    } catch (error) {
      reason = ` The last error was: ${messageOf(error)}`;
    }
    await sleep(POLL_MS, undefined, { signal });
  }
  throw new RangeError(`Gave up waiting for ${what} after ${timeoutMs / 1000} s.${reason}`);
}

/** Waits until all pods are up to date and ready. With the name of a Lease, also until they are in its in-sync set. */
export function settle(cluster: Cluster, lease?: { readonly name: string; readonly statefulSet: string }) {
  const { kube, namespace } = cluster;
  return waitFor(cluster, "all pods", async () => {
    const { items: sets } = await kube.list(resources.statefulSets, { namespace });
    const { items: deployments } = await kube.list(resources.deployments, { namespace });
    for (const { metadata, spec, status } of [...sets, ...deployments]) {
      const counts = [status?.replicas, status?.readyReplicas, status?.updatedReplicas];
      if (status?.observedGeneration !== metadata?.generation || counts.some((count = 0) => count !== spec?.replicas))
        throw new RangeError(`${metadata?.name} is not ready.`);
    }
    if (!lease) return true;
    const { metadata } = await kube.get(resources.leases, lease.name, { namespace });
    const { members } = JSON.parse(metadata?.annotations?.["coracle.dev/in-sync"] ?? "") as { members: unknown[] };
    return members.length === sets.find((set) => set.metadata?.name === lease.statefulSet)?.spec?.replicas;
  });
}

export const serviceAddress = async ({ kube, namespace }: Cluster, name: string): Promise<string> =>
  (await kube.get(resources.services, name, { namespace })).spec?.clusterIP ?? "";

export const podAddress = async ({ kube, namespace }: Cluster, name: string): Promise<string> =>
  (await kube.get(resources.pods, name, { namespace })).status?.podIP ?? "";
