/** Creates and follows the `Fault` objects of the embedded cluster, `faults.coracle.dev/v1`. */
import { randomUUID } from "node:crypto";
import { isKubeError, type KubeClient, resource } from "@coracle/kube";
import type { ScenarioContext } from "../context.ts";
import { DrillError } from "../errors.ts";
import { waitUntilNone } from "../wait.ts";
import { ifFound } from "../workloads.ts";

/** If the drill is killed, its faults end by themselves this long after the drill would have ended them. */
const GRACE_MS = 60_000;
/** The cluster's limit of `afterMs`. */
const MAX_ARMED_MS = 600_000;
const ARMED_POLL_MS = 200;

type Spec = Readonly<Record<string, unknown>>;
type WithKube = Pick<ScenarioContext, "kube" | "recordUndo" | "announceFault">;

export interface FileDamage {
  readonly pod: string;
  readonly file: string;
  readonly offset?: number;
  readonly change: string;
}

interface Outcome {
  /** Pods, as `namespace/name`. */
  readonly affected: readonly string[];
  readonly damage: readonly FileDamage[];
}

interface FaultStatus extends Partial<Outcome> {
  readonly phase?: string;
  readonly message?: string;
}

interface FaultObject {
  readonly apiVersion?: string;
  readonly kind?: string;
  readonly metadata?: { readonly name?: string; readonly annotations?: Record<string, string> };
  readonly spec: Spec;
  readonly status?: FaultStatus;
}

const API_VERSION = "faults.coracle.dev/v1";
const faultObjects = resource<FaultObject>(API_VERSION, "faults", { namespaced: false });

/** Uses API discovery, which every user may read. */
export const isEmbeddedCluster = async ({ kube }: WithKube): Promise<boolean> =>
  (await kube.raw({ method: "GET", path: `/apis/${API_VERSION}` }).catch(ifFound)) !== undefined;

export async function requireEmbeddedCluster(context: WithKube): Promise<void> {
  if (!(await isEmbeddedCluster(context)))
    throw new DrillError("impossible", "only the embedded cluster can inject it");
}

/**
 * Injects a fault of the embedded cluster, described as `coracle fault kinds` lists them. Returns the function that
 * ends it; if that is never called, the fault ends by itself a minute after `holdMs`. Pass undefined for faults without
 * a duration, such as a kill. Rejects with `impossible` on other clusters, and if the fault can have no effect.
 */
export async function injectFault(
  context: WithKube,
  name: string,
  spec: Spec,
  holdMs: number | undefined,
): Promise<() => Promise<void>> {
  const { id, remove } = await create(context, name, {
    ...spec,
    ...(holdMs !== undefined && { durationMs: holdMs + GRACE_MS }),
  });
  try {
    await waitForPhase(context.kube, id, ["Armed", "Active", "Over"]);
  } catch (error) {
    await remove();
    throw error;
  }
  return remove;
}

/**
 * Injects a storage fault, and resolves once it has struck. The drill itself ends the time `afterMs`, so that it knows
 * the moment. Rejects like `injectFault`.
 */
export async function strike(
  context: Pick<ScenarioContext, "kube" | "namespace" | "pause" | "log" | "recordUndo" | "announceFault"> & {
    markStart?(): void;
    /** Awaited when `afterMs` is over. */
    beforeStrike?(): Promise<void>;
    /** How long `beforeStrike` may take. Default: a moment. */
    readonly timeoutMs?: number;
  },
  { afterMs, ...spec }: Spec & { readonly kind: string; readonly afterMs?: number | undefined },
): Promise<Outcome> {
  const { kube, namespace } = context;
  const graceMs = GRACE_MS + (context.beforeStrike ? (context.timeoutMs ?? 0) : 0);
  const latest = afterMs !== undefined && { afterMs: Math.min(afterMs + graceMs, MAX_ARMED_MS) };
  context.markStart?.();
  const { id, remove } = await create(context, spec.kind, { ...spec, namespace, ...latest });
  try {
    if (afterMs !== undefined) {
      await waitForPhase(kube, id, ["Armed", "Active", "Over"]);
      if (afterMs > 0) context.log(`strikes in ${afterMs / 1000} s`);
      const dueAt = performance.now() + afterMs;
      while (performance.now() < dueAt && (await statusOf(kube, id)).phase === "Armed")
        await context.pause(ARMED_POLL_MS);
      await context.beforeStrike?.();
      context.markStart?.();
      await kube.patch(faultObjects, id, { metadata: { annotations: { "faults.coracle.dev/strike": "now" } } });
    }
    await waitForPhase(kube, id, ["Active", "Over"]);
    return { affected: [], damage: [], ...(await statusOf(kube, id)) };
  } finally {
    await remove();
  }
}

/** Resolves with the object's name, and the function that deletes it. */
async function create({ kube, recordUndo, announceFault }: WithKube, name: string, spec: Spec) {
  await requireEmbeddedCluster({ kube });
  announceFault?.(spec);
  const metadata = { name: `drill-${name}-${randomUUID().slice(0, 5)}` };
  const forget = recordUndo?.({ kind: "fault", name: metadata.name });
  try {
    await kube.create(faultObjects, { apiVersion: API_VERSION, kind: "Fault", metadata, spec });
    return { id: metadata.name, remove: () => removeFault(kube, metadata.name).then(forget) };
  } catch (error) {
    if (!isKubeError(error, "invalid", "forbidden")) throw error;
    forget?.();
    throw isKubeError(error, "invalid") ? new DrillError("impossible", error.message) : error;
  }
}

export const removeFault = async (kube: KubeClient, id: string): Promise<void> =>
  void (await kube.delete(faultObjects, id).catch(ifFound));

const statusOf = async (kube: KubeClient, id: string): Promise<FaultStatus> =>
  (await kube.get(faultObjects, id)).status ?? {};

/** The cluster injects a fault a moment after its object was created, and only then knows whether it can. */
function waitForPhase(kube: KubeClient, id: string, wanted: readonly string[]): Promise<void> {
  const missing = async (): Promise<string | undefined> => {
    const { phase = "", message = "the cluster refused it" } = await statusOf(kube, id);
    if (phase === "Failed") throw new DrillError("impossible", message);
    return wanted.includes(phase) ? undefined : `the fault ${id} to be injected`;
  };
  return waitUntilNone(missing, { timeoutMs: GRACE_MS, pollMs: 5 });
}
