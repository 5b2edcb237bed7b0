/** A client that sets new keys at a steady rate, and keeps trying while it is refused. */
import { setTimeout as sleep } from "node:timers/promises";
import { Client } from "../../systems/kvstore/dist/index.js";
import { connectTo } from "../recovery/data.ts";
import { PORT } from "./site.ts";

export const WRITES_PER_SECOND = 1000;
const TICK_MS = 10;
const RETRY_MS = 50;
const TIMEOUT_MS = 5000;
const VALUE = "v".repeat(100);

export interface Batch {
  readonly keys: readonly string[];
  /** When it was acknowledged. */
  readonly atMs: number;
}

export class Writer {
  readonly batches: Batch[] = [];
  /** The time of the first acknowledgement. */
  readonly first: Promise<number>;
  readonly #running: Promise<void>;
  #onAcknowledged: (atMs: number) => void = () => {};
  #isStopped = false;
  #next = 0;

  constructor(host: string, name: string) {
    this.first = new Promise((resolve) => {
      this.#onAcknowledged = resolve;
    });
    this.#running = this.#run(host, name);
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#running;
  }

  /** The acknowledged writes that the store at `host` lacks. */
  async lostAt(host: string): Promise<Batch[]> {
    await using client = await connectTo(PORT, host);
    const values = (await client.callAll(this.batches.map(({ keys }) => ["MGET", ...keys]))) as unknown[][];
    return this.batches
      .map(({ keys, atMs }, batch) => ({ atMs, keys: keys.filter((_, at) => String(values[batch]?.[at]) !== VALUE) }))
      .filter(({ keys }) => keys.length > 0);
  }

  async #run(host: string, name: string): Promise<void> {
    while (!this.#isStopped) await this.#write(host, name).catch(() => sleep(RETRY_MS));
  }

  /** A slow answer makes the next pipeline longer, so the rate holds. */
  async #write(host: string, name: string): Promise<void> {
    await using client = await Client.open({ host, port: PORT, timeoutMs: TIMEOUT_MS });
    const [startMs, first] = [performance.now(), this.#next];
    while (!this.#isStopped) {
      const due = first + Math.ceil(((performance.now() - startMs) * WRITES_PER_SECOND) / 1000);
      const keys = Array.from({ length: Math.max(1, due - this.#next) }, () => `${name}:${this.#next++}`);
      await client.callAll(keys.map((key) => ["SET", key, VALUE]));
      this.batches.push({ keys, atMs: Date.now() });
      this.#onAcknowledged(Date.now());
      await sleep(TICK_MS);
    }
  }
}
