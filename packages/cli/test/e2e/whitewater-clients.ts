/** Clients that write to whitewater through faults, and know what it must have held at any moment. */
import { eventually } from "@coracle/testing";
import { expect } from "vitest";
import type { WhitewaterPods } from "./whitewater-pods.ts";

interface Write {
  readonly key: string;
  /** Undefined for a deletion. */
  readonly value: string | undefined;
  readonly sentAtMs: number;
  readonly acknowledgedAtMs: number;
  readonly attempts: number;
}

type Content = Record<string, string>;

/** Each client makes one write after the other, to keys of its own. So the store holds a prefix of each one's writes. */
export class RecordingClients {
  readonly #pods: WhitewaterPods;
  readonly #records: Write[][] = [[], [], []];
  readonly #running: Promise<unknown>;
  #isStopped = false;

  constructor(pods: WhitewaterPods) {
    this.#pods = pods;
    this.#running = Promise.all(this.#records.map((record, client) => this.#write(record, client)));
  }

  get writes(): readonly Write[] {
    return this.#records.flat();
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#running;
  }

  /** Expects all writes that were acknowledged before the moment, and none that was sent after it. */
  expectContentAt(timeMs: number, content: Content): void {
    for (const [client, count] of this.#writesIn(content).entries()) {
      const record = this.#records[client];
      expect(count).toBeGreaterThanOrEqual(record.filter((write) => write.acknowledgedAtMs < timeMs).length);
      expect(count).toBeLessThanOrEqual(record.filter((write) => write.sentAtMs <= timeMs).length);
    }
  }

  /** When the first write that `content` lacks was acknowledged. */
  firstMissingAtMs(content: Content): number {
    const counts = this.#writesIn(content);
    return Math.min(...this.#records.map((record, client) => record[counts[client]]?.acknowledgedAtMs ?? Infinity));
  }

  /** How many writes of each client lead to exactly this content. Fails if no number does. */
  #writesIn(content: Content): number[] {
    const expected: Content = {};
    const counts = this.#records.map((record) => {
      let count = record.findLastIndex(({ key, value }) => value !== undefined && content[key] === value) + 1;
      const next = record[count];
      if (next && next.value === undefined && !(next.key in content)) count++;
      for (const { key, value } of record.slice(0, count))
        if (value === undefined) delete expected[key];
        else expected[key] = value;
      return count;
    });
    expect(content).toEqual(expected);
    return counts;
  }

  async #write(record: Write[], client: number): Promise<void> {
    let addresses = await this.#pods.addresses();
    for (let n = 0; !this.#isStopped; n++) {
      // An attempt that got no answer may take effect late, so its key is left alone.
      const earlier = n % 5 >= 3 && record[n - 3].attempts === 1 ? record[n - 3] : undefined;
      const key = earlier?.key ?? `clients/${client}/${n}`;
      const value = earlier && n % 5 === 4 ? undefined : `value ${n}`;
      const sentAtMs = Date.now();
      let attempts = 0;
      await eventually(async () => {
        if (attempts++ > 0) addresses = await this.#pods.addresses();
        const url = `http://${addresses[(n + attempts) % addresses.length]}:8090/v1/kv/${key}`;
        const method = value === undefined ? "DELETE" : "PUT";
        const response = await fetch(url, { method, body: value, signal: AbortSignal.timeout(10_000) });
        expect(response.status, await response.text()).toBe(200);
      });
      record.push({ key, value, sentAtMs, acknowledgedAtMs: Date.now(), attempts });
    }
  }
}
