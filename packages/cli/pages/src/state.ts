/** The page's copy of the server's state: the latest value (row) of each key, and the newest log lines. */
import type { FeedLine, ManyRows, Message, SingleRows } from "../../src/dashboard/protocol.ts";

const KEPT_LINES = 400;
const order = new Intl.Collator("en", { numeric: true });

export class State {
  readonly #rows = new Map<string, unknown>();
  #lines: readonly FeedLine[] = [];
  /** Why there is no connection; empty if there is one. */
  notice = "";

  get lines(): readonly FeedLine[] {
    return this.#lines;
  }

  take({ rows = {}, lines = [] }: Message): void {
    for (const [key, value] of Object.entries(rows))
      if (value === null) this.#rows.delete(key);
      else this.#rows.set(key, value);
    if (lines.length > 0)
      // The pods' lines arrive in any order.
      this.#lines = [...this.#lines, ...lines]
        .sort((a, b) => (a.at < b.at ? -1 : a.at > b.at ? 1 : 0))
        .slice(-KEPT_LINES);
  }

  /** Call this before a new connection, which sends everything again. */
  clear(): void {
    this.#rows.clear();
    this.#lines = [];
  }

  one<K extends keyof SingleRows>(key: K): SingleRows[K] | undefined {
    return this.#rows.get(key) as SingleRows[K] | undefined;
  }

  /** The rows whose keys are `KIND/ID`, as pairs of id and value, sorted by id. */
  many<K extends keyof ManyRows>(kind: K): readonly (readonly [string, ManyRows[K]])[] {
    const start = `${kind}/`;
    return [...this.#rows]
      .filter(([key]) => key.startsWith(start))
      .map(([key, value]) => [key.slice(start.length), value as ManyRows[K]] as const)
      .sort(([a], [b]) => order.compare(a, b));
  }
}
