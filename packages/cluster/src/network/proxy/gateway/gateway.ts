/**
 * The reverse proxy for Ingresses: opens and closes the listeners of each Ingress frontend as configured. Runs
 * in the proxy's worker thread and does not depend on Kubernetes.
 */
import type { FrontendReport, IngressTable } from "../ingress-table.ts";
import { Frontend } from "./frontend.ts";
import { Upstreams } from "./upstreams.ts";

export class Gateway {
  readonly #frontends = new Map<string, Frontend>();
  readonly #upstreams = new Upstreams();
  readonly #report: (report: FrontendReport) => void;

  constructor(report: (report: FrontendReport) => void) {
    this.#report = report;
  }

  /** Serves exactly what is in `table`. Resolves when all frontends listen where they can and have been reported. */
  async apply({ frontends, backends }: IngressTable): Promise<void> {
    this.#upstreams.update(backends);
    const wanted = new Map(frontends.map((frontend) => [frontend.address, frontend]));
    for (const [address, frontend] of this.#frontends) if (!wanted.has(address)) this.#close(address, frontend);
    await Promise.all(frontends.map((frontend) => this.#addOrUpdate(frontend)));
  }

  setYielding(isYielding: boolean): void {
    for (const frontend of this.#frontends.values()) frontend.setYielding(isYielding);
  }

  stop(): void {
    for (const [address, frontend] of this.#frontends) this.#close(address, frontend);
    this.#upstreams.stop();
  }

  async #addOrUpdate(config: IngressTable["frontends"][number]): Promise<void> {
    const known = this.#frontends.get(config.address);
    if (known) return known.update(config);
    const frontend = new Frontend(config, this.#upstreams);
    this.#frontends.set(config.address, frontend);
    const urls = await frontend.listen();
    if (this.#frontends.get(config.address) === frontend) this.#report({ address: config.address, urls });
  }

  #close(address: string, frontend: Frontend): void {
    this.#frontends.delete(address);
    frontend.close();
  }
}
