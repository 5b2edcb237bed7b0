/** Writes the address of each Ingress to its status, and records an event. */
import type { Ingress } from "kubernetes-types/networking/v1.js";
import type { EventRecorder } from "../../machinery/events.ts";
import type { Registry, Stored } from "../../machinery/types.ts";

const COMPONENT = "ingress-controller";

export class IngressStatuses {
  readonly #registry: Pick<Registry, "modify">;
  readonly #recordEvent: EventRecorder | undefined;
  readonly #onFailedWrite: () => void;
  /** The last event text for each Ingress, by uid and reason. */
  readonly #lastEvents = new Map<string, string>();
  #writing: Promise<void> = Promise.resolve();

  constructor(registry: Pick<Registry, "modify">, recordEvent: EventRecorder | undefined, onFailedWrite: () => void) {
    this.#onFailedWrite = onFailedWrite;
    this.#registry = registry;
    this.#recordEvent = recordEvent;
  }

  /** Resolves when all statuses are written. */
  idle(): Promise<void> {
    return this.#writing;
  }

  /** `urls` are the URLs at which the Ingress is served. Empty if its ports could not be opened. */
  serving(ingress: Stored<Ingress>, address: string, urls: readonly string[]): void {
    this.#write(ingress, urls.length > 0 ? address : undefined);
    const text = urls.length > 0 ? `Serving at ${urls.join(", ")}` : `cannot listen on ${address}: its ports are taken`;
    this.#reportOnce(ingress, urls.length > 0 ? "Normal" : "Warning", urls.length > 0 ? "Sync" : "CannotListen", text);
  }

  /** For an Ingress that now belongs to another controller, or has no address. */
  notServing(ingress: Stored<Ingress>): void {
    this.forget(ingress);
    this.#write(ingress, undefined);
  }

  badCertificate(ingress: Stored<Ingress>, secret: string): void {
    const text = `Secret ${secret} holds no certificate with its key (tls.crt, tls.key); its hosts are served with the cluster's own certificate`;
    this.#reportOnce(ingress, "Warning", "BadCertificate", text);
  }

  forget({ metadata }: Stored<Ingress>): void {
    for (const key of this.#lastEvents.keys()) if (key.startsWith(`${metadata.uid} `)) this.#lastEvents.delete(key);
  }

  #reportOnce(ingress: Stored<Ingress>, type: "Normal" | "Warning", reason: string, text: string): void {
    const { uid } = ingress.metadata;
    const key = `${uid} ${reason}`;
    if (this.#lastEvents.get(key) === text) return;
    this.#lastEvents.set(key, text);
    this.#recordEvent?.(ingress, type, reason, text, COMPONENT);
  }

  #write({ metadata, status }: Stored<Ingress>, ip: string | undefined): void {
    if (status?.loadBalancer?.ingress?.[0]?.ip === ip) return;
    const { namespace = "", name } = metadata;
    const loadBalancer = ip ? { ingress: [{ ip }] } : {};
    const change = (draft: Ingress): void => {
      Object.assign(draft, { status: { ...draft.status, loadBalancer } });
    };
    const options = { subresource: "status", fieldManager: COMPONENT } as const;
    this.#writing = this.#writing.then(async () => {
      try {
        await this.#registry.modify("ingresses.networking.k8s.io", namespace, name, change, options);
      } catch (error) {
        this.#recordEvent?.({ kind: "Ingress", namespace, name }, "Warning", "SyncFailed", String(error), COMPONENT);
        this.#onFailedWrite();
      }
    });
  }
}
