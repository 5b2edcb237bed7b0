/** One pass over the keys of a primary, and then over those that only the store has. It outlasts a broken connection. */
import { type Client, formatReply } from "../../client/client.ts";
import { itemsOf } from "../../reply.ts";
import { callOn, type KeyNode, NO_KEY, sourceNode, storeNode } from "../compare/keyspace.ts";
import type { ImportClient } from "../import-client.ts";
import { type KeyId, keyIdOf } from "../key-id.ts";
import { readDatabases } from "../source-info.ts";

interface Part {
  readonly database: number;
  /** Absent for the source. */
  readonly store?: KeyNode;
}

export const PAGE_KEYS = 1000;

export class FullScan {
  /** How many the source has returned. */
  keys = 0;
  readonly #parts: Part[];
  #cursor = "0";

  private constructor(parts: Part[]) {
    this.#parts = parts;
  }

  /** `databases` is how many the shards have. */
  static async begin(client: Client, shards: readonly ImportClient[], databases: number): Promise<FullScan> {
    const parts: Part[] = (await readDatabases(client)).map((database) => ({ database }));
    for (const shard of shards)
      for (let database = 0; database < databases; database++) {
        const store = storeNode(shard, database);
        if ((await callOn(store, "DBSIZE")) !== 0) parts.push({ database, store });
      }
    return new FullScan(parts);
  }

  get isDone(): boolean {
    return this.#parts.length === 0;
  }

  /** Passes the next page to `visit`. If that rejects, the page comes again. */
  async step(client: Client, visit: (ids: readonly KeyId[]) => Promise<void>): Promise<void> {
    if (!this.#parts[0]) return;
    const { database, store } = this.#parts[0];
    const source = sourceNode({ client, slots: [] }, database);
    const [next = null, page = null] = itemsOf(
      await callOn(store ?? source, "SCAN", this.#cursor, "COUNT", `${PAGE_KEYS}`),
    );
    const keys = itemsOf(page) as readonly Buffer[];
    const found = store && (await source.read(keys.map((key) => ["PTTL", key])));
    await visit(keys.filter((_, i) => !found || found[i] === NO_KEY).map((key) => keyIdOf(database, key)));
    if (!store) this.keys += keys.length;
    this.#cursor = formatReply(next);
    if (this.#cursor === "0") this.#parts.shift();
  }
}
