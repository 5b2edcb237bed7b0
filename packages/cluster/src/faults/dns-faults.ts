/** Injects faults between pods and the cluster's DNS server. */
import type { DnsIntercept, DnsQuery } from "../network/dns/responder.ts";
import type { Zone } from "../network/dns/zone.ts";

/** Answers a query from the cluster's own zone, or from another one. */
export type ResolveQuery = (zone?: Zone) => Promise<Buffer | undefined>;

export interface DnsFaultRule {
  readonly matches: (query: DnsQuery) => boolean;
  /** The answer to send instead of that of `answer`. Undefined to send none. */
  readonly apply: (query: DnsQuery, answer: ResolveQuery) => Promise<Buffer | undefined>;
}

export class DnsFaults {
  readonly #rules = new Set<DnsFaultRule>();

  /** Later faults are applied to the answers that earlier faults have already changed. */
  readonly intercept: DnsIntercept = (query, answer) => {
    let faulty: ResolveQuery = answer;
    for (const { matches, apply } of this.#rules) {
      if (!matches(query)) continue;
      const next = faulty;
      faulty = (zone) => apply(query, (other) => next(other ?? zone));
    }
    return faulty();
  };

  /** Activates the rule. Returns a function that removes it. */
  add(rule: DnsFaultRule): () => void {
    this.#rules.add(rule);
    return () => void this.#rules.delete(rule);
  }
}
