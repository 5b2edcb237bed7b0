/** Keeps the Service proxy's table, with one row per Service port, up to date with the cluster's objects. */
import { isDeepStrictEqual } from "node:util";
import type { Node, Pod, Service } from "kubernetes-types/core/v1.js";
import type { EndpointSlice } from "kubernetes-types/discovery/v1.js";
import { inNextTurn } from "../../machinery/background.ts";
import type { Change, Registry } from "../../machinery/types.ts";
import { isLoopback } from "../addresses.ts";
import { SliceIndex } from "../slices.ts";
import type { ProxyRow } from "./messages.ts";
import { hasLocalTrafficPolicy, serviceRows } from "./service-rows.ts";

export type PostRows = (rows: readonly ProxyRow[], removed: readonly string[]) => void;

/** With this, a pod that leaves a Service says until when it still serves its open connections. */
const DRAINING_UNTIL_ANNOTATION = "coracle.dev/draining-until";

/** Follows Services, slices and nodes. Sends only the rows that have changed, many in one batch. */
export class TableReconciler {
  readonly #services = new Map<string, Service>();
  readonly #slices = new SliceIndex((key) => this.#markDirty(key));
  readonly #nodeAddresses = new Map<string, readonly string[]>();
  readonly #nodeOfPod = new Map<string, string>();
  readonly #drainingUntil = new Map<string, number>();
  readonly #postedRowsByService = new Map<string, readonly ProxyRow[]>();
  readonly #dirtyServices = new Set<string>();
  readonly #loopbackLoadBalancer: boolean;
  readonly #post: PostRows;
  #isScheduled = false;

  constructor(loopbackLoadBalancer: boolean, post: PostRows) {
    this.#loopbackLoadBalancer = loopbackLoadBalancer;
    this.#post = post;
  }

  /** Returns the unsubscribe function. */
  follow(registry: Pick<Registry, "subscribe">, alsoNotify: (change: Change<Service>) => void): () => void {
    const stops = [
      registry.subscribe("nodes", (change) => this.#onNodeChange(change)),
      registry.subscribe("pods", (change) => {
        this.#onPodChange(change);
        this.#onDrainChange(change);
      }),
      registry.subscribe("endpointslices.discovery.k8s.io", (change: Change<EndpointSlice>) =>
        this.#slices.apply(change),
      ),
      registry.subscribe("services", (change) => {
        this.#onServiceChange(change);
        alsoNotify(change);
      }),
    ];
    return () => {
      for (const stop of stops) stop();
    };
  }

  /** Sends the waiting changes now. */
  flush(): void {
    this.#isScheduled = false;
    const rows: ProxyRow[] = [];
    const removed: string[] = [];
    for (const key of this.#dirtyServices) {
      const before = this.#postedRowsByService.get(key) ?? [];
      const after = this.#rowsOf(key);
      rows.push(...after.filter((row) => !before.some((old) => isDeepStrictEqual(old, row))));
      removed.push(...before.filter(({ id }) => !after.some((row) => row.id === id)).map(({ id }) => id));
      if (after.length > 0) this.#postedRowsByService.set(key, after);
      else this.#postedRowsByService.delete(key);
    }
    this.#dirtyServices.clear();
    if (rows.length + removed.length > 0) this.#post(rows, removed);
  }

  #rowsOf(key: string): ProxyRow[] {
    const service = this.#services.get(key);
    const addressNodePairs = [...this.#nodeAddresses].flatMap(([node, addresses]) =>
      addresses.map((each) => [each, node] as const),
    );
    const context = {
      nodeAddresses: new Map(addressNodePairs),
      nodeOfPod: this.#nodeOfPod,
      drainingUntil: this.#drainingUntil,
      loopbackLoadBalancer: this.#loopbackLoadBalancer,
    };
    return service ? serviceRows(service, this.#slices.of(key), context) : [];
  }

  #onServiceChange({ type, object }: Change<Service>): void {
    const key = `${object.metadata.namespace}/${object.metadata.name}`;
    if (type === "DELETED") this.#services.delete(key);
    else this.#services.set(key, object);
    this.#markDirty(key);
  }

  #onNodeChange({ type, object }: Change<Node>): void {
    const addresses = type === "DELETED" ? [] : loopbackAddresses(object);
    if (isDeepStrictEqual(addresses, this.#nodeAddresses.get(object.metadata.name) ?? [])) return;
    this.#nodeAddresses.set(object.metadata.name, addresses);
    for (const key of this.#services.keys()) this.#markDirty(key);
  }

  #onPodChange({ type, object: { spec, status }, previous }: Change<Pod>): void {
    const { nodeName } = spec ?? {};
    const podIP = status?.podIP ?? previous?.status?.podIP;
    const node = type === "DELETED" ? undefined : nodeName;
    if (!podIP || spec?.hostNetwork || this.#nodeOfPod.get(podIP) === node) return;
    if (node) this.#nodeOfPod.set(podIP, node);
    else this.#nodeOfPod.delete(podIP);
    for (const [key, service] of this.#services) if (hasLocalTrafficPolicy(service)) this.#markDirty(key);
  }

  #onDrainChange({ type, object: { metadata, status } }: Change<Pod>): void {
    const until =
      (type !== "DELETED" && Date.parse(metadata.annotations?.[DRAINING_UNTIL_ANNOTATION] ?? "")) || undefined;
    if (!status?.podIP || this.#drainingUntil.get(status.podIP) === until) return;
    if (until) this.#drainingUntil.set(status.podIP, until);
    else this.#drainingUntil.delete(status.podIP);
    for (const key of this.#services.keys()) if (key.startsWith(`${metadata.namespace}/`)) this.#markDirty(key);
  }

  #markDirty(key: string): void {
    this.#dirtyServices.add(key);
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    inNextTurn(() => this.flush());
  }
}

/** Only the addresses of a node matter here. Its status changes with every heartbeat. */
const loopbackAddresses = ({ status }: Node): string[] =>
  (status?.addresses ?? [])
    .filter(({ type, address }) => type === "InternalIP" && isLoopback(address))
    .map(({ address }) => address);
