/**
 * Faults that only the embedded cluster (Coracle's in-process Kubernetes) can inject, as `Fault` objects of
 * `faults.coracle.dev/v1`. Other clusters skip them. Each stays in force for `holdMs` under load, and is then removed.
 */
import { randomUUID } from "node:crypto";
import { isKubeError, type KubeClient, resource } from "@coracle/kube";
import type { FaultContext } from "../context.ts";
import { DrillError } from "../errors.ts";
import { waitUntilNone } from "../wait.ts";
import { ifFound } from "../workloads.ts";
import type { Fault, FaultInput } from "./types.ts";

const HOUR_MS = 3_600_000;
/** If the drill is killed, its faults end by themselves this long after the drill would have ended them. */
const GRACE_MS = 60_000;

interface FaultObject {
  readonly apiVersion?: string;
  readonly kind?: string;
  readonly metadata?: { readonly name?: string };
  readonly spec: Readonly<Record<string, unknown>>;
  readonly status?: { readonly phase?: string; readonly message?: string };
}

const API_VERSION = "faults.coracle.dev/v1";
const faultObjects = resource<FaultObject>(API_VERSION, "faults", { namespaced: false });

interface EmbeddedFault {
  readonly summary: string;
  /** Which pods it affects. */
  readonly on: "leader" | "members";
  /** Kind and settings, as `coracle fault kinds` lists them. */
  readonly spec: Readonly<Record<string, unknown>>;
}

const EMBEDDED_FAULTS = {
  "api-away": { on: "members", summary: "the API answers 503", spec: { kind: "api-error", code: 503 } },
  "api-hang": { on: "members", summary: "the API does not answer", spec: { kind: "api-hang" } },
  "api-conflict": {
    on: "members",
    summary: "the API answers every second write 409",
    spec: { kind: "api-error", code: 409, verbs: ["update", "patch"], probability: 0.5 },
  },
  "api-gone": {
    on: "members",
    summary: "the API answers watches 410",
    spec: { kind: "api-error", code: 410, verbs: ["watch"] },
  },
  "api-lost-answer": {
    on: "members",
    summary: "the API performs every second write without answering",
    spec: { kind: "api-lose-answer", verbs: ["update", "patch"], probability: 0.5 },
  },
  "watch-drop": {
    on: "members",
    summary: "watches are cut again and again",
    spec: { kind: "api-drop-watches", afterMs: 500 },
  },
  "dns-away": { on: "members", summary: "DNS answers SERVFAIL", spec: { kind: "dns-error", code: "SERVFAIL" } },
  "clock-forward": {
    on: "leader",
    summary: "the leader's clock an hour ahead",
    spec: { kind: "clock-skew", offsetMs: HOUR_MS },
  },
  "clock-back": {
    on: "leader",
    summary: "the leader's clock an hour behind",
    spec: { kind: "clock-skew", offsetMs: -HOUR_MS },
  },
  "disk-full": { on: "leader", summary: "no room on the leader's disk", spec: { kind: "volume-full" } },
  "disk-slow": {
    on: "leader",
    summary: "each sync of the leader's log takes 300 ms longer",
    spec: { kind: "fsync-delay", delayMs: 300 },
  },
} satisfies Readonly<Record<string, EmbeddedFault>>;

const injected = (name: string, { on, summary, spec }: EmbeddedFault): Fault => ({
  endsTerm: false,
  summary: `${summary} (embedded cluster only)`,
  inject: async (input) => ({
    how: `${summary}, for ${input.holdMs / 1000} s`,
    lasts: true,
    heal: await injectFault(input.context, name, { ...spec, ...targetOf(input, on) }, input.holdMs),
  }),
});

/**
 * Injects a fault of the embedded cluster, described as `coracle fault kinds` lists them. Returns the function that
 * ends it; if that is never called, the fault ends by itself a minute after `holdMs`. Pass undefined for faults without
 * a duration, such as a kill. Rejects with `impossible` on other clusters, and if the fault can have no effect.
 */
export async function injectFault(
  { kube }: Pick<FaultContext, "kube">,
  name: string,
  spec: Readonly<Record<string, unknown>>,
  holdMs: number | undefined,
): Promise<() => Promise<void>> {
  const metadata = { name: `drill-${name}-${randomUUID().slice(0, 5)}` };
  const duration = holdMs !== undefined && { durationMs: holdMs + GRACE_MS };
  if (!(await isEmbeddedCluster({ kube })))
    throw new DrillError("impossible", "only the embedded cluster can inject it");
  const remove = async (): Promise<void> => void (await kube.delete(faultObjects, metadata.name).catch(ifFound));
  await create(kube, { apiVersion: API_VERSION, kind: "Fault", metadata, spec: { ...spec, ...duration } });
  try {
    await waitUntilActive(kube, metadata.name);
  } catch (error) {
    await remove();
    throw error;
  }
  return remove;
}

/** Uses API discovery, which every user may read. */
export const isEmbeddedCluster = async ({ kube }: Pick<FaultContext, "kube">): Promise<boolean> =>
  (await kube.raw({ method: "GET", path: `/apis/${API_VERSION}` }).catch(ifFound)) !== undefined;

function targetOf({ context, leader }: FaultInput, on: EmbeddedFault["on"]): Readonly<Record<string, unknown>> {
  const { namespace, labels } = context;
  if (on === "leader") return { namespace, pods: [leader.name] };
  const selector = Object.entries(labels).map(([key, value]) => `${key}=${value}`);
  return { namespace, selector: selector.join(",") };
}

async function create(kube: KubeClient, fault: FaultObject): Promise<void> {
  try {
    await kube.create(faultObjects, fault);
  } catch (error) {
    if (isKubeError(error, "invalid")) throw new DrillError("impossible", error.message);
    throw error;
  }
}

/** The cluster injects a fault a moment after its object was created, and only then knows whether it can. */
function waitUntilActive(kube: KubeClient, name: string): Promise<void> {
  const missing = async (): Promise<string | undefined> => {
    const { phase, message = "the cluster refused it" } = (await kube.get(faultObjects, name)).status ?? {};
    if (phase === "Failed") throw new DrillError("impossible", message);
    return phase === undefined ? `the fault ${name} to be injected` : undefined;
  };
  return waitUntilNone(missing, { timeoutMs: GRACE_MS, pollMs: 5 });
}

type InjectedName = keyof typeof EMBEDDED_FAULTS;

export const injectedNames = Object.keys(EMBEDDED_FAULTS) as readonly InjectedName[];

/** A fault's spec without its target pods, which scenarios choose themselves. */
export const injectedSpec = (name: InjectedName): Readonly<Record<string, unknown>> => EMBEDDED_FAULTS[name].spec;

export const injectedFaults = Object.fromEntries(
  Object.entries(EMBEDDED_FAULTS).map(([name, row]) => [name, injected(name, row)]),
) as Readonly<Record<InjectedName, Fault>>;
