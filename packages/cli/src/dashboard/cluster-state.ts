/** What the API knows about the cluster, kept up to date by one watch per kind, however many pages are open. */
import type { Fault } from "@coracle/cluster/faults";
import { isKubeError, type KubeClient, resource, resources } from "@coracle/kube";
import type { StatefulSet } from "kubernetes-types/apps/v1.js";
import type { Event, Pod } from "kubernetes-types/core/v1.js";
import type { NetworkPolicy } from "kubernetes-types/networking/v1.js";
import { faults } from "../faults/faults.ts";
import { isPartitionPolicy } from "./cards.ts";
import { Informer } from "./informer.ts";

const policies = resource<NetworkPolicy>("networking.k8s.io/v1", "networkpolicies");
const RETRY_MS = 1_000;

interface Listener {
  readonly changed: () => void;
  readonly event: (event: Event) => void;
}

export class ClusterState {
  readonly #kube: KubeClient;
  readonly #pods: Informer<Pod>;
  readonly #sets: Informer<StatefulSet>;
  readonly #events: Informer<Event>;
  readonly #policies: Informer<NetworkPolicy>;
  readonly #faults: Informer<Readonly<Fault>> | undefined;
  readonly #changed: () => void;
  /** Resolves when the pods are known, or when it is known why they can't be. */
  readonly synced: Promise<void>;
  #resolveSynced = (): void => {};
  #problem: string | undefined;
  #timer: NodeJS.Timeout | undefined;
  #isChecking = false;
  #isStopped = false;

  /** `isEmbedded`: whether the cluster can inject faults. */
  constructor(kube: KubeClient, isEmbedded: boolean, { changed, event }: Listener) {
    this.#kube = kube;
    this.#changed = changed;
    this.synced = new Promise((resolve) => {
      this.#resolveSynced = resolve;
    });
    const pods = (): void => {
      this.#resolveSynced();
      changed();
    };
    this.#pods = new Informer(kube, resources.pods, { changed: pods, interrupted: () => void this.#checkConnection() });
    this.#sets = new Informer(kube, resources.statefulSets, { changed });
    this.#events = new Informer(kube, resources.events, { changed: (each) => each && event(each) });
    this.#policies = new Informer(kube, policies, { changed });
    this.#faults = isEmbedded ? new Informer(kube, faults, { changed }) : undefined;
  }

  get pods(): readonly Pod[] {
    return this.#pods.all();
  }

  get statefulSets(): readonly StatefulSet[] {
    return this.#sets.all();
  }

  get events(): readonly Event[] {
    return this.#events.all();
  }

  get partitionPolicies(): readonly NetworkPolicy[] {
    return this.#policies.all().filter(isPartitionPolicy);
  }

  get faults(): readonly Readonly<Fault>[] {
    return this.#faults?.all() ?? [];
  }

  /** Why the pods may have changed unnoticed; undefined if all is well. */
  get problem(): string | undefined {
    return this.#problem;
  }

  stop(): void {
    this.#isStopped = true;
    clearTimeout(this.#timer);
    for (const each of [this.#pods, this.#sets, this.#events, this.#policies, this.#faults]) each?.stop();
  }

  /** An interrupted watch need not mean an outage, so probe the API, and keep probing until it answers. */
  async #checkConnection(): Promise<void> {
    if (this.#isChecking || this.#isStopped) return;
    this.#isChecking = true;
    clearTimeout(this.#timer);
    const request = { method: "GET", path: "/api/v1/pods?limit=1", timeoutMs: 3_000 } as const;
    const problem = await this.#kube.raw(request).then(() => undefined, problemOf);
    this.#isChecking = false;
    if (this.#isStopped) return;
    if (problem !== this.#problem) {
      this.#problem = problem;
      this.#resolveSynced();
      this.#changed();
    }
    if (problem !== undefined) this.#timer = setTimeout(() => void this.#checkConnection(), RETRY_MS);
  }
}

const problemOf = (error: Error): string =>
  isKubeError(error, "forbidden") || isKubeError(error, "unauthorized")
    ? error.message
    : "The cluster's API does not answer.";
