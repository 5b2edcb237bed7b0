import type { Lease } from "kubernetes-types/coordination/v1.js";
import type { Node, Pod, PodStatus } from "kubernetes-types/core/v1.js";
import { withCondition } from "../../../src/controllers/harness/conditions.ts";
import type { ControllerContext } from "../../../src/controllers/harness/controller.ts";
import { type RunningController, runController } from "../../../src/controllers/harness/controller.ts";
import { type ObjectKey, watchAll, watchSelf } from "../../../src/controllers/harness/watch.ts";
import { microTimestamp, timestamp } from "../../../src/machinery/time.ts";

export const nodeObject = (name: string, extra: Partial<Node["metadata"]> = {}): Node => ({
  apiVersion: "v1",
  kind: "Node",
  metadata: { name, labels: { "kubernetes.io/hostname": name }, ...extra },
  spec: {},
  status: {
    allocatable: { cpu: "4", memory: "8Gi", pods: "110" },
    conditions: [{ type: "Ready", status: "True", reason: "KubeletReady" }],
  },
});

/**
 * Replaces the kubelet. Pods run and are ready as soon as they are bound, and disappear as soon as they are deleted,
 * unless a test changes that.
 */
export class FakeKubelet {
  readonly #context: ControllerContext;
  readonly #running: RunningController;
  readonly #notReady = new Set<string>();
  readonly #slowToStop = new Set<string>();
  readonly #stoppedNodes = new Set<string>();
  #lastAddress = 0;
  #cancelBeat = () => {};

  constructor(context: ControllerContext) {
    this.#context = context;
    this.#running = runController(
      {
        name: "fake-kubelet",
        watches: [watchSelf("pods"), watchAll("pods", "nodes")],
        reconcile: (key) => this.#reconcile(key),
      },
      context,
    );
    void this.#beat();
  }

  get isIdle() {
    return this.#running.isIdle;
  }

  idle = () => this.#running.idle();
  stop = () => {
    this.#cancelBeat();
    return this.#running.stop();
  };

  /** Pods with this name start, but only become ready with `makeReady`. */
  holdBack(name: string): void {
    this.#notReady.add(name);
  }

  async makeReady(name: string): Promise<void> {
    this.#notReady.delete(name);
    await this.#setStatus(name, (pod) => this.#runningStatus(pod));
  }

  async makeUnready(name: string): Promise<void> {
    this.#notReady.add(name);
    await this.#setStatus(name, (pod) => this.#runningStatus(pod));
  }

  /** Deleted pods with this name remain until `letStop`. */
  holdStop(name: string): void {
    this.#slowToStop.add(name);
  }

  async letStop(namespace: string, name: string): Promise<void> {
    this.#slowToStop.delete(name);
    await this.#context.registry.delete("pods", namespace, name, { gracePeriodSeconds: 0 });
  }

  /** Stops looking after the node's pods, and stops its heartbeat. */
  stopNode(name: string): void {
    this.#stoppedNodes.add(name);
  }

  async startNode(name: string): Promise<void> {
    this.#stoppedNodes.delete(name);
    await this.#renew(name);
  }

  /** Ends the pod's containers. */
  async finish(name: string, phase: "Succeeded" | "Failed", exitCode = phase === "Failed" ? 1 : 0): Promise<void> {
    await this.#setStatus(name, (pod) => ({
      ...pod.status,
      phase,
      conditions: withCondition(pod.status?.conditions, { type: "Ready", status: "False" }, this.#context.clock.now()),
      containerStatuses: (pod.spec?.containers ?? []).map((container) => ({
        name: container.name,
        ready: false,
        restartCount: 0,
        image: "",
        imageID: "",
        state: { terminated: { exitCode, finishedAt: timestamp(this.#context.clock.now()) } },
      })),
    }));
  }

  /** Every ten seconds, renews the leases of all nodes that are not stopped. */
  async #beat(): Promise<void> {
    const { registry, clock } = this.#context;
    this.#cancelBeat = clock.after(10_000, () => void this.#beat());
    const alive = registry.list("nodes").filter(({ metadata }) => !this.#stoppedNodes.has(metadata.name));
    await Promise.all(alive.map(({ metadata }) => this.#renew(metadata.name)));
  }

  async #renew(name: string): Promise<void> {
    const { registry, clock } = this.#context;
    const spec = { renewTime: microTimestamp(clock.now()) };
    const renew = (draft: Lease) => {
      draft.spec = { ...draft.spec, ...spec };
    };
    if (await registry.modify("leases.coordination.k8s.io", "kube-node-lease", name, renew)) return;
    const metadata = { name, namespace: "kube-node-lease" };
    const lease = { apiVersion: "coordination.k8s.io/v1" as const, kind: "Lease" as const, metadata, spec };
    await registry.create("leases.coordination.k8s.io", lease);
  }

  async #reconcile({ namespace, name }: ObjectKey): Promise<undefined> {
    const { registry } = this.#context;
    const pod = registry.get("pods", namespace, name);
    if (!pod?.spec?.nodeName || this.#stoppedNodes.has(pod.spec.nodeName)) return undefined;
    if (pod.metadata.deletionTimestamp) {
      if (!this.#slowToStop.has(name)) await registry.delete("pods", namespace, name, { gracePeriodSeconds: 0 });
      return undefined;
    }
    if ((pod.status?.phase ?? "Pending") === "Pending")
      await this.#setStatus(name, (each) => this.#runningStatus(each));
    return undefined;
  }

  #runningStatus(pod: Pod): PodStatus {
    const isReady = !this.#notReady.has(pod.metadata?.name ?? "");
    const condition = { type: "Ready", status: isReady ? "True" : "False" };
    this.#lastAddress += pod.status?.podIP ? 0 : 1;
    const podIP = pod.status?.podIP ?? `127.10.16.${this.#lastAddress}`;
    const conditions = withCondition(pod.status?.conditions, condition, this.#context.clock.now());
    const startTime = pod.status?.startTime ?? timestamp(this.#context.clock.now());
    return { ...pod.status, phase: "Running", startTime, podIP, podIPs: [{ ip: podIP }], conditions };
  }

  async #setStatus(name: string, change: (pod: Pod) => PodStatus): Promise<void> {
    const { registry } = this.#context;
    const pod = registry.list("pods").find(({ metadata }) => metadata.name === name);
    if (!pod) throw new TypeError(`there is no pod ${name}`);
    const { namespace = "" } = pod.metadata;
    const setStatus = (draft: Pod) => void Object.assign(draft, { status: change(draft) });
    await registry.modify("pods", namespace, name, setStatus, { subresource: "status" });
  }
}
