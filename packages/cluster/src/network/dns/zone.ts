/**
 * The names that the cluster's DNS server knows: an index from names to records. It is updated for one owner (a Service
 * or a Namespace) at a time.
 */

export interface ServiceTarget {
  readonly priority: number;
  readonly weight: number;
  readonly port: number;
  readonly target: string;
}

export type RecordData =
  | { readonly type: "A" | "CNAME" | "PTR" | "NS" | "TXT"; readonly data: string }
  | { readonly type: "SRV"; readonly data: ServiceTarget };

/**
 * A record and its full name, in lower case and without the final dot. If `record` is absent, the name exists but has
 * no records (NODATA instead of NXDOMAIN).
 */
export interface ZoneEntry {
  readonly name: string;
  readonly record?: RecordData;
}

/**
 * Invariants: a name is in `#records` exactly while some owner has an entry for it. For every ancestor of those names,
 * `#descendantCounts` counts the entries under it. This distinguishes an empty non-terminal (RFC 8020) from a name that
 * does not exist.
 */
export class Zone {
  readonly #entriesByOwner = new Map<string, readonly ZoneEntry[]>();
  readonly #records = new Map<string, ZoneEntry[]>();
  readonly #descendantCounts = new Map<string, number>();
  /** Increases with every change. Used as the SOA serial. */
  #serial = 1;

  get serial(): number {
    return this.#serial;
  }

  /** Replaces all entries of `owner`. An empty list removes the owner. */
  replace(owner: string, entries: readonly ZoneEntry[]): void {
    for (const entry of this.#entriesByOwner.get(owner) ?? []) this.#remove(entry);
    for (const entry of entries) this.#add(entry);
    if (entries.length > 0) this.#entriesByOwner.set(owner, entries);
    else this.#entriesByOwner.delete(owner);
    this.#serial = (this.#serial + 1) >>> 0;
  }

  /** The records at `name`. Undefined if the name does not exist; empty if it exists without records. */
  at(name: string): readonly RecordData[] | undefined {
    const entries = this.#records.get(name);
    if (entries) return entries.flatMap((entry) => (entry.record ? [entry.record] : []));
    return this.#descendantCounts.has(name) ? [] : undefined;
  }

  #add(entry: ZoneEntry): void {
    const entries = this.#records.get(entry.name);
    if (entries) entries.push(entry);
    else this.#records.set(entry.name, [entry]);
    for (const parent of ancestors(entry.name))
      this.#descendantCounts.set(parent, (this.#descendantCounts.get(parent) ?? 0) + 1);
  }

  #remove(entry: ZoneEntry): void {
    const left = (this.#records.get(entry.name) ?? []).filter((other) => other !== entry);
    if (left.length > 0) this.#records.set(entry.name, left);
    else this.#records.delete(entry.name);
    for (const parent of ancestors(entry.name)) {
      const count = (this.#descendantCounts.get(parent) ?? 0) - 1;
      if (count > 0) this.#descendantCounts.set(parent, count);
      else this.#descendantCounts.delete(parent);
    }
  }
}

function* ancestors(name: string): Generator<string> {
  for (let dot = name.indexOf("."); dot !== -1; dot = name.indexOf(".", dot + 1)) yield name.slice(dot + 1);
}
