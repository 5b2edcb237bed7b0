/** Assigns addresses to LoadBalancer Services and writes them to their status, as a cloud's controller would. */
import type { Service } from "kubernetes-types/core/v1.js";
import type { AddressRange } from "../../machinery/address-plan.ts";
import { Retries } from "../../machinery/retries.ts";
import type { Change, Clock, Registry } from "../../machinery/types.ts";

/** The last addresses of the range are reserved for the Ingress. */
export const INGRESS_ADDRESSES = 64;

export type ReportProblem = (service: { namespace: string; name: string }, reason: string, message: string) => void;

/** Invariant: two Services never have the same address. After a restart, the addresses are read from the statuses. */
export class LoadBalancers {
  /** The Service (`namespace/name`) that has each address. */
  readonly #owners = new Map<string, string>();
  readonly #registry: Pick<Registry, "get" | "modify">;
  readonly #range: AddressRange;
  readonly #report: ReportProblem;
  readonly #retries: Retries;
  readonly #pending = new Set<string>();
  #working: Promise<void> | undefined;

  constructor(registry: Pick<Registry, "get" | "modify">, range: AddressRange, report: ReportProblem, clock: Clock) {
    this.#retries = new Retries(clock);
    this.#registry = registry;
    this.#range = range;
    this.#report = report;
  }

  /** Records a change of a Service. The statuses are written once all current changes are known. */
  observe({ type, object }: Change<Service>): void {
    const key = `${object.metadata.namespace}/${object.metadata.name}`;
    const isGone = type === "DELETED";
    const address = isGone ? undefined : ipOf(object);
    for (const [ip, owner] of this.#owners) if (owner === key && ip !== address) this.#owners.delete(ip);
    if (address && !this.#owners.has(address)) this.#owners.set(address, key);
    if (!isGone && this.#needsWrite(key, object)) this.#enqueue(key);
  }

  /** Resolves when all pending writes are finished. */
  async idle(): Promise<void> {
    await this.#working;
  }

  /** Like `idle`, but failed writes are no longer retried. */
  stop(): Promise<void> {
    this.#retries.stop();
    return this.idle();
  }

  #enqueue(key: string): void {
    this.#pending.add(key);
    this.#working ??= this.#writePending();
  }

  #needsWrite(key: string, service: Service): boolean {
    const address = ipOf(service);
    if (!isOurs(service)) return address !== undefined && this.#range.contains(address);
    return !address || this.#owners.get(address) !== key;
  }

  async #writePending(): Promise<void> {
    // Let `observe` see all existing Services first, so that no address in use is given out again.
    await Promise.resolve();
    for (const key of this.#pending) {
      this.#pending.delete(key);
      const [namespace = "", name = ""] = key.split("/");
      const service = this.#registry.get("services", namespace, name);
      if (service && this.#needsWrite(key, service)) await this.#write({ namespace, name }, service);
    }
    this.#working = undefined;
  }

  async #write(ref: { namespace: string; name: string }, service: Service): Promise<void> {
    const key = `${ref.namespace}/${ref.name}`;
    const ip = isOurs(service) ? this.#allocate(service) : undefined;
    if (isOurs(service) && !ip) {
      this.#report(ref, "AddressesExhausted", "no load balancer address is free; delete a LoadBalancer Service");
      return;
    }
    if (ip) this.#owners.set(ip, key);
    const loadBalancer = ip ? { ingress: [{ ip, ipMode: "VIP" }] } : {};
    const write = (draft: Service): void => {
      Object.assign(draft, { status: { ...draft.status, loadBalancer } });
    };
    try {
      await this.#registry.modify("services", ref.namespace, ref.name, write, {
        subresource: "status",
        fieldManager: "service-controller",
      });
    } catch (error) {
      if (ip) this.#owners.delete(ip);
      this.#report(ref, "SyncLoadBalancerFailed", String(error));
      this.#retries.schedule(key, () => this.#enqueue(key));
    }
  }

  #allocate({ spec }: Service): string | undefined {
    const requested = spec?.loadBalancerIP;
    if (requested && this.#range.contains(requested) && !this.#owners.has(requested)) return requested;
    for (let index = 0; index < this.#range.size - INGRESS_ADDRESSES; index++) {
      const address = this.#range.at(index);
      if (!this.#owners.has(address)) return address;
    }
    return undefined;
  }
}

/** A Service with a loadBalancerClass belongs to another controller. */
const isOurs = ({ spec }: Service): boolean => spec?.type === "LoadBalancer" && !spec.loadBalancerClass;

const ipOf = ({ status }: Service): string | undefined => status?.loadBalancer?.ingress?.[0]?.ip;
