/**
 * A map from keys to JSON values (rows) that filters out updates which change nothing, so two hundred quiet pods cost
 * nothing. Running drills write the changes to a file, and dashboard pages get them over HTTP.
 */

/** New values by key. Null removes a row. */
export type RowChanges = Readonly<Record<string, unknown>>;

export class Rows {
  readonly #rows = new Map<string, string>();

  /** Applies changes. Returns those that make a difference, or undefined if none does. */
  apply(changes: RowChanges): RowChanges | undefined {
    const different = Object.entries(changes).filter(([key, value]) => this.#put(key, value));
    return different.length === 0 ? undefined : Object.fromEntries(different);
  }

  all(): RowChanges {
    return Object.fromEntries([...this.#rows].map(([key, text]) => [key, JSON.parse(text)]));
  }

  #put(key: string, value: unknown): boolean {
    if (value === null) return this.#rows.delete(key);
    const text = JSON.stringify(value);
    if (this.#rows.get(key) === text) return false;
    this.#rows.set(key, text);
    return true;
  }
}
