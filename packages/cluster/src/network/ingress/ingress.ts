/** The Ingress controller: configures the gateway (a reverse proxy in a worker thread), and writes the statuses. */

import { isDeepStrictEqual } from "node:util";
import type { EndpointSlice } from "kubernetes-types/discovery/v1.js";
import type { Ingress, IngressClass } from "kubernetes-types/networking/v1.js";
import type { AddressPlan } from "../../machinery/address-plan.ts";
import { inNextTurn } from "../../machinery/background.ts";
import { systemClock } from "../../machinery/clock.ts";
import type { EventRecorder } from "../../machinery/events.ts";
import { LruMap } from "../../machinery/lru-map.ts";
import { Retries } from "../../machinery/retries.ts";
import type { Change, Clock, Registry, Stored } from "../../machinery/types.ts";
import type { DataPathThread } from "../proxy/data-path-thread.ts";
import type { FrontendReport, IngressCertificate, IngressTable } from "../proxy/ingress-table.ts";
import { SliceIndex } from "../slices.ts";
import { addressesOfIngress, assignAddresses } from "./addresses.ts";
import { certificateOf, tlsEntries } from "./certificates.ts";
import { dependencies, ingressTable } from "./gateway-table.ts";
import { groupByAddress, INGRESS_CONTROLLER, ownIngresses } from "./ownership.ts";
import { IngressStatuses } from "./status.ts";

const INGRESSES = "ingresses.networking.k8s.io";
const CLASSES = "ingressclasses.networking.k8s.io";
const INGRESS_CLASS_NAME = "coracle";
const DEFAULT_CLASS_ANNOTATION = "ingressclass.kubernetes.io/is-default-class";

export interface IngressOptions {
  readonly registry: Pick<Registry, "create" | "get" | "list" | "modify" | "subscribe">;
  readonly plan: Pick<AddressPlan, "loadBalancers">;
  readonly thread: Pick<DataPathThread, "serveIngress" | "onFrontend">;
  /** Whether to serve on 127.0.0.1 too, on ports 80 and 443, or 8080 and 8443 if those are not available. */
  readonly isOnLoopback: boolean;
  /** Issues a certificate of the cluster's own authority. */
  issueCertificate(hosts: readonly string[]): Omit<IngressCertificate, "names">;
  readonly recordEvent?: EventRecorder;
  readonly clock?: Clock;
}

/** Resolves when the class `coracle` exists and all present Ingresses are served. */
export async function startIngress(options: IngressOptions): Promise<{ stop(): Promise<void> }> {
  await createClass(options.registry);
  const controller = new IngressController(options);
  const unfollow = controller.follow();
  await controller.refresh();
  return {
    async stop() {
      unfollow();
      await controller.idle();
    },
  };
}

/** Creates the class. It becomes the default class if the cluster has none. An existing class is not changed. */
async function createClass(registry: IngressOptions["registry"]): Promise<void> {
  const present = registry.list(CLASSES);
  if (present.some(({ metadata }) => metadata.name === INGRESS_CLASS_NAME)) return;
  const isDefault = !present.some(({ metadata }) => metadata.annotations?.[DEFAULT_CLASS_ANNOTATION] === "true");
  const object: IngressClass = {
    apiVersion: "networking.k8s.io/v1",
    kind: "IngressClass",
    metadata: { name: INGRESS_CLASS_NAME, ...(isDefault && { annotations: { [DEFAULT_CLASS_ANNOTATION]: "true" } }) },
    spec: { controller: INGRESS_CONTROLLER },
  };
  await registry.create(CLASSES, object);
}

class IngressController {
  readonly #options: IngressOptions;
  readonly #statuses: IngressStatuses;
  readonly #retries: Retries;
  readonly #addresses: readonly string[];
  readonly #slices = new SliceIndex((service) => this.#refreshIfUsed(`services/${service}`));
  /** The URLs on which the gateway has reported that it listens. */
  readonly #reportsByAddress = new Map<string, FrontendReport>();
  readonly #fallbackCertificate: IngressOptions["issueCertificate"];
  #ingressesByAddress: ReadonlyMap<string, readonly Stored<Ingress>[]> = new Map();
  /** The Services and Secrets that Ingresses refer to, as `services/namespace/name` or `secrets/namespace/name`. */
  #dependencies: ReadonlySet<string> = new Set();
  #servedTable: IngressTable = { frontends: [], backends: [] };
  #scheduled: NodeJS.Immediate | undefined;

  constructor(options: IngressOptions) {
    this.#options = options;
    this.#addresses = addressesOfIngress(options.plan.loadBalancers);
    this.#retries = new Retries(options.clock ?? systemClock);
    const retry = () => this.#retries.schedule("statuses", () => this.#scheduleRefresh());
    this.#statuses = new IngressStatuses(options.registry, options.recordEvent, retry);
    this.#fallbackCertificate = cacheCertificates(options.issueCertificate);
  }

  /** Starts to watch the objects. Returns a function that stops this. */
  follow(): () => void {
    const { registry, thread } = this.#options;
    const refreshIfUsed =
      (kind: "services" | "secrets") =>
      ({ object: { metadata } }: Change<{ metadata?: { namespace?: string } }>): void =>
        this.#refreshIfUsed(`${kind}/${metadata.namespace}/${metadata.name}`);
    thread.onFrontend((report) => this.#onFrontendReport(report));
    const stops = [
      registry.subscribe("endpointslices.discovery.k8s.io", (change: Change<EndpointSlice>) =>
        this.#slices.apply(change),
      ),
      registry.subscribe("services", refreshIfUsed("services")),
      registry.subscribe("secrets", refreshIfUsed("secrets")),
      registry.subscribe(CLASSES, () => this.#scheduleRefresh()),
      registry.subscribe(INGRESSES, ({ type, object }) => {
        if (type === "DELETED") this.#statuses.forget(object);
        this.#scheduleRefresh();
      }),
    ];
    return () => {
      for (const stop of stops) stop();
      clearImmediate(this.#scheduled);
      this.#retries.stop();
    };
  }

  idle(): Promise<void> {
    return this.#statuses.idle();
  }

  /** Updates the gateway and the statuses. Resolves when both are up to date. */
  async refresh(): Promise<void> {
    this.#scheduled = undefined;
    const own = ownIngresses(this.#options.registry.list(INGRESSES), this.#options.registry.list(CLASSES));
    this.#ingressesByAddress = assignAddresses(groupByAddress(own), this.#addresses);
    this.#dependencies = dependencies(own);
    const table = this.#table();
    for (const address of this.#reportsByAddress.keys())
      if (!this.#ingressesByAddress.has(address)) this.#reportsByAddress.delete(address);
    if (!isDeepStrictEqual(table, this.#servedTable)) {
      this.#servedTable = table;
      await this.#options.thread.serveIngress(table);
    }
    this.#writeStatuses();
    await this.#statuses.idle();
  }

  #table(): IngressTable {
    const { registry, isOnLoopback } = this.#options;
    const lookUp = <T>(key: string, get: (namespace: string, name: string) => T): T => {
      const [namespace = "", name = ""] = key.split("/");
      return get(namespace, name);
    };
    return ingressTable({
      ingressesByAddress: this.#ingressesByAddress,
      service: (key) => lookUp(key, (namespace, name) => registry.get("services", namespace, name)),
      secret: (key) => lookUp(key, (namespace, name) => registry.get("secrets", namespace, name)),
      slices: (service) => this.#slices.of(service),
      fallback: this.#fallbackCertificate,
      onLoopback: isOnLoopback ? this.#addresses[0] : undefined,
    });
  }

  #writeStatuses(): void {
    const served = new Set<string>();
    for (const [address, group] of this.#ingressesByAddress)
      for (const ingress of group) {
        served.add(ingress.metadata.uid);
        const report = this.#reportsByAddress.get(address);
        if (report) this.#statuses.serving(ingress, address, report.urls);
        this.#checkCertificates(ingress);
      }
    for (const ingress of this.#options.registry.list(INGRESSES))
      if (!served.has(ingress.metadata.uid) && this.#isWrittenByUs(ingress)) this.#statuses.notServing(ingress);
  }

  #checkCertificates(ingress: Stored<Ingress>): void {
    for (const { secret, entry } of tlsEntries([ingress])) {
      const [namespace = "", name = ""] = secret.split("/");
      if (!certificateOf(entry, this.#options.registry.get("secrets", namespace, name)))
        this.#statuses.badCertificate(ingress, name);
    }
  }

  #isWrittenByUs({ status }: Ingress): boolean {
    return this.#addresses.includes(status?.loadBalancer?.ingress?.[0]?.ip ?? "");
  }

  #onFrontendReport(report: FrontendReport): void {
    this.#reportsByAddress.set(report.address, report);
    this.#writeStatuses();
  }

  #refreshIfUsed(object: string): void {
    if (this.#dependencies.has(object)) this.#scheduleRefresh();
  }

  #scheduleRefresh(): void {
    this.#scheduled ??= inNextTurn(() => this.refresh());
  }
}

/** Caches the most recently used fallback certificates, so that new keys are only generated if the hosts change. */
function cacheCertificates(issue: IngressOptions["issueCertificate"]): IngressOptions["issueCertificate"] {
  const issued = new LruMap<Omit<IngressCertificate, "names">>(128);
  return (hosts) => {
    const key = hosts.join(" ");
    const certificate = issued.get(key) ?? issue(hosts);
    issued.set(key, certificate);
    return certificate;
  };
}
