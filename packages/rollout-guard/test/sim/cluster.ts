/** A model of Kubernetes: pods that need a quorum, kubelets that lag, and the StatefulSet controller by either rule. */
import type { Random } from "@coracle/sim";
import type { Action } from "../../src/core/actions.ts";

export const TICK_MS = 250;
const KUBELET_MS = 2000;
const NODE_TIMEOUT_MS = 50_000;
const GRACE_MS = 30_000;

/** Replicas share a StatefulSet, and are replaced by that version's rule. Validators have one each. */
export type Kind = "1.34" | "1.37" | "validators";
/** With `sidecar`, the server works, but the kubelet finds the pod unready. */
export type Fault = "crash" | "hang" | "node" | "sidecar";

const iso = (ms: number) => new Date(ms - (ms % 1000)).toISOString();
const containers = [{ name: "stranger" }, { name: "kvstore", readinessProbe: { successThreshold: 2 } }];

export class SimPod {
  readonly uid: string;
  fault?: { kind: Fault; fromMs: number; untilMs: number };
  deletedAtMs?: number;
  /** What the kubelet has last reported. */
  status: { isReady: boolean; isRunning: boolean; sinceMs: number };
  /** When that was last true. */
  agreedAtMs: number;
  isSidecarReady = true;
  object;

  constructor(
    readonly name: string,
    readonly revision: string,
    readonly createdAtMs: number,
    readonly startsAtMs: number,
  ) {
    this.uid = `${name}@${createdAtMs}`;
    this.status = { isReady: false, isRunning: false, sinceMs: createdAtMs };
    this.agreedAtMs = createdAtMs;
    this.publish();
  }

  get isTerminating(): boolean {
    return this.deletedAtMs !== undefined;
  }

  get isAvailable(): boolean {
    return this.status.isReady && !this.isTerminating;
  }

  publish(): void {
    const { isReady, isRunning, sinceMs } = this.status;
    this.object = {
      metadata: {
        name: this.name,
        uid: this.uid,
        resourceVersion: `${this.object?.metadata.resourceVersion ?? this.uid}+`,
        labels: { "controller-revision-hash": this.revision },
        creationTimestamp: iso(this.createdAtMs),
        ...(this.deletedAtMs && {
          deletionTimestamp: iso(this.deletedAtMs + GRACE_MS),
          deletionGracePeriodSeconds: 30,
        }),
      },
      spec: { containers },
      status: {
        conditions: [{ type: "Ready", status: isReady ? "True" : "False", lastTransitionTime: iso(sinceMs) }],
        containerStatuses: [
          { name: "stranger", ready: this.isSidecarReady },
          {
            name: "kvstore",
            restartCount: Number(this.revision.startsWith("crashes")),
            state: isRunning ? { running: {} } : {},
          },
        ],
      },
    };
  }
}

function mergePatch(target, patch) {
  if (typeof patch !== "object" || Array.isArray(patch)) return patch;
  const merged = { ...target };
  for (const [key, value] of Object.entries(patch))
    if (value === null) delete merged[key];
    else merged[key] = mergePatch(merged[key], value);
  return merged;
}

export class SimSet {
  object;

  constructor(
    name: string,
    readonly pods: SimPod[],
  ) {
    this.object = {
      metadata: { name, generation: 1, resourceVersion: 1 },
      spec: {
        replicas: pods.length,
        template: { metadata: { name: "good" }, spec: { containers } },
        volumeClaimTemplates: [{}],
        updateStrategy: { rollingUpdate: { partition: 0 } },
      },
      status: { observedGeneration: 1, currentRevision: "good", updateRevision: "good" },
    };
  }

  get partition(): number {
    return this.object.spec.updateStrategy.rollingUpdate.partition;
  }

  patch(patch: object): void {
    const { metadata, spec } = this.object;
    const next = mergePatch(this.object, patch);
    const generation = metadata.generation + Number(JSON.stringify(next.spec) !== JSON.stringify(spec));
    this.object = mergePatch(next, { metadata: { generation, resourceVersion: metadata.resourceVersion + 1 } });
  }
}

export class SimCluster {
  readonly sets: SimSet[];
  readonly #quorum: number;
  pods: SimPod[];
  nowMs = 0;
  /** The template: its pods are `good`, or each `crashes` or `hangs`. */
  wanted = "good";
  upgradedAtMs = 0;
  beforeDelete = (_pod: SimPod, _by: "controller" | "guard") => {};

  constructor(
    readonly kind: Kind,
    readonly random: Random,
  ) {
    const isChain = kind === "validators";
    const size = random.pick(isChain ? [4, 5] : [3, 3, 5]);
    this.#quorum = Math.floor(isChain ? (2 * size) / 3 : size / 2) + 1;
    this.pods = Array.from({ length: size }, (_, n) => new SimPod(isChain ? `s-${n}-0` : `s-${n}`, "good", 0, 0));
    this.sets = isChain ? this.pods.map((pod, n) => new SimSet(`s-${n}`, [pod])) : [new SimSet("s", this.pods)];
  }

  snapshot() {
    return { sets: this.sets.map(({ object }) => object), pods: this.pods.map(({ object }) => object) };
  }

  faultOf = ({ fault }: SimPod) => (fault && this.nowMs < fault.untilMs ? fault.kind : undefined);
  #runs = (pod: SimPod) =>
    this.nowMs >= pod.startsAtMs && !pod.revision.startsWith("crashes") && this.faultOf(pod) !== "crash";
  votes = (pod: SimPod) =>
    this.#runs(pod) &&
    !pod.isTerminating &&
    pod.revision.startsWith("good") &&
    (this.faultOf(pod) ?? "sidecar") === "sidecar";
  serves = (pod: SimPod) => this.votes(pod) && this.pods.filter(this.votes).length >= this.#quorum;

  upgrade(revision: string): void {
    this.wanted = revision;
    this.upgradedAtMs = this.nowMs;
    for (const set of this.sets) set.patch({ spec: { template: { metadata: { name: revision } } } });
  }

  /** As the API server does, it refuses a write whose precondition is stale. */
  perform(action: Action): void {
    if ("pod" in action) {
      const pod = this.pods.find(({ uid }) => uid === action.pod.uid);
      const isCurrent =
        action.do === "evict-pod" || pod?.object.metadata.resourceVersion === action.pod.resourceVersion;
      if (pod && isCurrent) this.#delete(pod, "guard");
    }
    const set = this.sets.find(({ object }) => object === action.set.object);
    if (action.do === "patch") set?.patch(action.patch);
    if (action.do === "patch-status") set?.patch({ status: action.status });
  }

  tick(): void {
    this.nowMs += TICK_MS;
    for (const pod of this.pods) this.#runKubelet(pod);
    for (const set of this.sets) this.#runController(set);
  }

  #runKubelet(pod: SimPod): void {
    const { status, fault } = pod;
    const isSilent = this.faultOf(pod) === "node";
    if (isSilent && this.nowMs - (fault?.fromMs ?? 0) < NODE_TIMEOUT_MS) return;
    const isRunning = isSilent ? status.isRunning : this.#runs(pod);
    const passes = this.serves(pod) && !this.faultOf(pod);
    const isReady = !isRunning || this.nowMs - pod.agreedAtMs > KUBELET_MS ? passes : status.isReady;
    if (isReady === passes) pod.agreedAtMs = this.nowMs;
    const isSidecarReady = isReady || this.faultOf(pod) !== "sidecar";
    if (isReady === status.isReady && isRunning === status.isRunning && isSidecarReady === pod.isSidecarReady) return;
    pod.isSidecarReady = isSidecarReady;
    pod.status = { isReady, isRunning, sinceMs: isReady === status.isReady ? status.sinceMs : this.nowMs };
    pod.publish();
  }

  #runController(set: SimSet): void {
    const { metadata, status } = set.object;
    for (const [ordinal, pod] of set.pods.entries()) {
      if (!pod.isTerminating || this.faultOf(pod) === "node" || !this.random.chance(0.2)) continue;
      const revision = ordinal < set.partition ? status.currentRevision : this.wanted;
      set.pods[ordinal] = new SimPod(pod.name, revision, this.nowMs, this.nowMs + this.random.between(2000, 12_000));
      this.pods = this.sets.flatMap(({ pods }) => pods);
    }
    for (const pod of this.#toReplace(set)) this.#delete(pod, "controller");
    const isDone = set.pods.every((pod) => pod.isAvailable && pod.revision === this.wanted);
    const currentRevision = isDone ? this.wanted : status.currentRevision;
    if (status.observedGeneration !== metadata.generation || status.currentRevision !== currentRevision)
      set.patch({ status: { observedGeneration: metadata.generation, updateRevision: this.wanted, currentRevision } });
  }

  #toReplace({ pods, partition, object }: SimSet): SimPod[] {
    const outdated = pods.slice(partition).filter((pod) => pod.revision !== this.wanted);
    const unavailable = pods.filter((pod) => !pod.isAvailable);
    if (this.kind === "validators") return object.spec.minReadySeconds || unavailable.length > 0 ? [] : outdated;
    if (this.kind === "1.37")
      return unavailable.length > 0 ? outdated.filter((pod) => !pod.isAvailable) : outdated.slice(-1);
    return outdated.slice(-1).filter((pod) => unavailable.every(({ name }) => name <= pod.name));
  }

  #delete(pod: SimPod, by: "controller" | "guard"): void {
    if (pod.isTerminating) return;
    this.beforeDelete(pod, by);
    pod.deletedAtMs = this.nowMs;
    pod.publish();
  }
}
