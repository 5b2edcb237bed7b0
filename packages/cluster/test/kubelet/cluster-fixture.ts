/** A kubelet with the real registry in memory, and real processes in a temporary folder. */

import { execFileSync } from "node:child_process";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text as textOf } from "node:stream/consumers";
import type { Pod, PodSpec } from "kubernetes-types/core/v1.js";
import { createKubelet, type LocalKubelet } from "../../src/kubelet/kubelet.ts";
import type { IsolationLevel, KubeletOptions } from "../../src/kubelet/options.ts";
import type { ApiRegistry } from "../../src/machinery/api-registry.ts";
import { systemClock } from "../../src/machinery/clock.ts";
import { openRegistry } from "../../src/machinery/open-registry.ts";
import type { Registry, Stored } from "../../src/machinery/types.ts";
import { addressPlan } from "../../src/network/addresses.ts";
import { isSingleAddress } from "../../src/ports.ts";

export interface Recorded {
  readonly reason: string;
  readonly message: string;
  readonly fieldPath: string | undefined;
}

export interface Fixture {
  readonly registry: ApiRegistry;
  readonly dir: string;
  readonly events: Recorded[];
  kubelet: LocalKubelet;
  /** A second kubelet on the same folder and registry. */
  another(): LocalKubelet;
  /**
   * Disconnects the present kubelet, as a crash would. Its processes continue, but it no longer receives, writes or
   * reports anything.
   */
  crash(): void;
  run(name: string, spec: Partial<PodSpec>, metadata?: Pod["metadata"]): Promise<Stored<Pod>>;
  /** Like `run`, and waits until the pod is ready. */
  runReady(name: string, spec: Partial<PodSpec>): Promise<Stored<Pod>>;
  /** Waits until `wanted` accepts the pod, or accepts undefined because the pod is gone. */
  until(name: string, wanted: (pod: Stored<Pod> | undefined) => boolean): Promise<Stored<Pod>>;
  logs(name: string, options?: Parameters<LocalKubelet["logs"]>[1]): Promise<string>;
  exec(name: string, ...command: string[]): Promise<{ exitCode: number; stdout: string; stderr: string }>;
  close(): Promise<void>;
}

/** Tests of several files run at the same time, so each uses its own loopback network. */
export const testNetwork = 200 + (process.pid % 40);

const untilLimitMs = 45_000;

export async function openFixture(isolation: IsolationLevel, options: Partial<KubeletOptions> = {}): Promise<Fixture> {
  const dir = await mkdtemp(join(tmpdir(), "coracle-kubelet-"));
  const plan = addressPlan(testNetwork);
  const registry = await openRegistry({ plan, clock: systemClock });
  const events: Recorded[] = [];
  const all: LocalKubelet[] = [];
  let cutOff = (): void => undefined;
  const another = (): LocalKubelet => {
    const line = detachable(registry);
    cutOff = line.detach;
    const kubelet = createKubelet({
      registry: line.registry,
      plan,
      clock: systemClock,
      dir,
      nodes: ["node-1"],
      images: { system: () => undefined },
      isolation,
      issueToken: async ({ serviceAccount }) => ({
        token: `token-of-${serviceAccount}`,
        expiresAt: Date.now() + 3_600_000,
      }),
      caPem: "CA",
      apiServer: { host: plan.apiServer, port: 6443 },
      recordEvent: (about, _type, reason, message) => void events.push({ reason, message, fieldPath: about.fieldPath }),
      ...options,
      timing: { backoffBaseMs: 200, backoffMaxMs: 400, showBackoffAfterMs: 20, adoptedPollMs: 20, ...options.timing },
    });
    all.push(kubelet);
    return kubelet;
  };
  const fixture: Fixture = {
    registry,
    dir,
    events,
    kubelet: another(),
    another,
    crash: () => cutOff(),
    async run(name, spec, metadata = {}) {
      const containers = spec.containers ?? [];
      return await registry.create("pods", {
        apiVersion: "v1",
        kind: "Pod",
        metadata: { name, namespace: "default", ...metadata },
        spec: { nodeName: "node-1", terminationGracePeriodSeconds: 2, ...spec, containers },
      });
    },
    runReady: (name, spec) => fixture.run(name, spec).then(() => fixture.until(name, isReady)),
    until: (name, wanted) => untilPod(registry, name, wanted),
    async logs(name, logOptions = {}) {
      const stream = await fixture.kubelet.logs(
        { namespace: "default", name },
        logOptions,
        new AbortController().signal,
      );
      return await textOf(stream);
    },
    async exec(name, ...command) {
      const wants = { command, stdin: false, tty: false };
      const session = await fixture.kubelet.exec({ namespace: "default", name }, wants, new AbortController().signal);
      const [stdout, stderr] = await Promise.all([
        textOf(session.stdout),
        session.stderr ? textOf(session.stderr) : "",
      ]);
      return { exitCode: await session.exitCode, stdout, stderr };
    },
    async close() {
      await Promise.all(all.map((kubelet) => kubelet.stop(100)));
      await registry.close();
      await rm(dir, { recursive: true, force: true });
    },
  };
  await fixture.kubelet.start();
  return fixture;
}

/** The registry as one kubelet sees it, until that kubelet is disconnected. */
function detachable(whole: ApiRegistry): { readonly registry: Registry; detach(): void } {
  let isDetached = false;
  const registry: Registry = {
    get: (resource, namespace, name) => whole.get(resource, namespace, name),
    list: (resource, options) => whole.list(resource, options),
    create: (resource, object, options) => whole.create(resource, object, options),
    update: (resource, object, options) => whole.update(resource, object, options),
    modify: async (resource, namespace, name, change, options) =>
      isDetached ? undefined : await whole.modify(resource, namespace, name, change, options),
    delete: async (resource, namespace, name, options) => {
      if (!isDetached) await whole.delete(resource, namespace, name, options);
    },
    subscribe: (resource, listener) => whole.subscribe(resource, (change) => void (isDetached || listener(change))),
  };
  return {
    registry,
    detach: () => {
      isDetached = true;
    },
  };
}

async function untilPod(
  registry: ApiRegistry,
  name: string,
  wanted: (pod: Stored<Pod> | undefined) => boolean,
): Promise<Stored<Pod>> {
  return await new Promise((resolve, reject) => {
    const limit = setTimeout(() => {
      unsubscribe();
      const status = JSON.stringify(registry.get("pods", "default", name)?.status, null, 1);
      reject(new Error(`pod ${name} did not become as wanted: ${status}`));
    }, untilLimitMs);
    const look = (): void => {
      const pod = registry.get("pods", "default", name);
      if (!wanted(pod)) return;
      clearTimeout(limit);
      queueMicrotask(() => unsubscribe());
      resolve(pod as Stored<Pod>);
    };
    const unsubscribe = registry.subscribe("pods", () => look());
    look();
  });
}

/** The isolation levels that this machine can test. */
export const isolationLevels: readonly IsolationLevel[] =
  !(await isSingleAddress()) && allowsNamespaces() ? ["namespaces", "plain"] : ["plain"];

function allowsNamespaces(): boolean {
  const user = process.getuid?.() === 0 ? [] : ["--user", "--map-root-user"];
  try {
    execFileSync("unshare", [...user, "--mount", "--uts", "true"], { stdio: "ignore" });
    return true;
  } catch {
    console.warn("isolation level `namespaces` is not tested: unshare(1) is missing or not allowed on this machine");
    return false;
  }
}

export const sh = (name: string, script: string) => ({ name, image: "busybox", command: ["sh", "-c", script] });

export const isReady = (pod: Pod | undefined): boolean =>
  pod?.status?.conditions?.some(({ type, status }) => type === "Ready" && status === "True") ?? false;

export const phaseIs = (phase: string) => (pod: Pod | undefined) => pod?.status?.phase === phase;
