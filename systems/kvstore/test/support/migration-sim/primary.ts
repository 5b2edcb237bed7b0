/** A simulated primary of Redis and its successors. It sends real dumps, and the real bytes of a replication stream. */

import type { Random } from "@coracle/sim";
import { encodeRequest } from "../../../src/client/client.ts";
import { KvStoreError } from "../../../src/errors.ts";
import type { Link } from "../../../src/migration/follow/environment.ts";
import type { History } from "../../../src/migration/follow/resume.ts";
import type { KeyId } from "../../../src/migration/key-id.ts";
import type { KeyDumps } from "../../../src/migration/key-reader.ts";
import { payloadOf } from "../../../src/rdb/payload.ts";
import type { RdbKey } from "../../../src/rdb/types.ts";
import { dumpOf } from "../../../src/rdb/writer.ts";
import type { ReplicationPoint } from "../../../src/redis/replica-link.ts";
import type { SlotRanges } from "../../../src/shards/slot.ts";
import { afterCommand, type Data, entriesOf } from "./data.ts";

interface Entry {
  readonly bytes: Buffer;
  /** The offset and the data after it. */
  readonly offset: number;
  readonly data: Data;
}

const NO_FORK = { replid: "", offset: -2 };

export class Primary {
  slots: SlotRanges;
  /** Changes with each failover. */
  port = 1;
  readonly host: string;
  readonly #random: Random;
  readonly #histories = new Map<string, readonly Entry[]>();
  #entries: Entry[] = [];
  #replid = "";
  #fork: ReplicationPoint = NO_FORK;
  #backlogStart = 0;
  #selected = -1;
  /** So many entries survive every failover. */
  #replicated = 1;
  #cuts = 0;

  constructor(host: string, slots: SlotRanges, random: Random) {
    this.host = host;
    this.slots = slots;
    this.#random = random;
    this.restart(new Map());
  }

  get stream(): string {
    return JSON.stringify(this.slots);
  }

  get data(): Data {
    return this.#last.data;
  }

  get history(): History {
    // With one run ID throughout, the follower copies anew where it might else stop for the operator.
    return {
      runId: "",
      keys: this.data.size,
      replid: this.#replid,
      offset: this.#last.offset,
      fork: this.#fork,
      backlogStart: this.#backlogStart,
    };
  }

  dataAt({ replid, offset }: ReplicationPoint): Data | undefined {
    return this.#histories.get(replid)?.findLast((entry) => entry.offset === offset)?.data;
  }

  dumpKeys(ids: readonly KeyId[]): KeyDumps {
    const keys = ids.map((id) => {
      const items = this.data.get(id)?.split(",");
      return { id, payload: items ? payloadOf(listOf(items)) : ("missing" as const), expiresAt: undefined };
    });
    return { point: this.history, timeMs: 0, keys };
  }

  write(database: number, words: readonly string[]): void {
    const commands = database === this.#selected ? [words] : [["SELECT", String(database)], words];
    this.#selected = database;
    for (const command of commands) {
      const [bytes, data] = [encodeRequest(command), afterCommand(this.data, database, command)];
      this.#entries.push({ bytes, offset: this.#last.offset + bytes.length, data });
    }
  }

  awaitReplicas(): void {
    this.#replicated = this.#entries.length;
  }

  cutLinks(): void {
    this.#cuts++;
  }

  loseBacklog(): void {
    this.#backlogStart = this.#last.offset;
    this.cutLinks();
  }

  /** The links to the former primary stay open, and still deliver what its successor lacks. */
  failOver(successorOffset = this.#last.offset): void {
    const replid = this.#replid;
    this.#branch(this.#entries.filter(({ offset }, i) => i < this.#replicated || offset <= successorOffset));
    this.#fork = { replid, offset: this.#last.offset };
    this.#backlogStart = Math.min(this.#backlogStart, this.#last.offset);
    this.port++;
  }

  restart(data = this.data): void {
    this.#branch([{ bytes: Buffer.alloc(0), offset: 0, data }]);
    this.#fork = NO_FORK;
    this.loseBacklog();
  }

  connect(delay: () => Promise<unknown>, signal: AbortSignal, acknowledge: (offset: number) => void): Link {
    const [entries, cuts, history] = [this.#entries, this.#cuts, this.history];
    let [sent, isClosed, data] = [0, false, this.data];
    const transmit = async (): Promise<void> => {
      await delay();
      if (isClosed || signal.aborted || cuts !== this.#cuts) throw new KvStoreError("connection", "The link broke.");
    };
    return {
      psync: async (from) => {
        await transmit();
        const { replid } = history;
        const last = entries.at(-1) as Entry;
        const isKnown = from?.replid === replid && from.offset >= this.#backlogStart && from.offset <= last.offset;
        [sent, data] = [isKnown ? from.offset : last.offset, last.data];
        if (!isKnown) this.#selected = -1;
        return { isFull: !isKnown, replid, offset: sent };
      },
      async *dump() {
        for await (const chunk of dumpOf(keysOf(data))) yield transmit().then(() => chunk);
      },
      read: async () => {
        do await transmit();
        while ((entries.at(-1) as Entry).offset === sent);
        const unsent = Buffer.concat(entries.filter(({ offset }) => offset > sent).map(({ bytes }) => bytes));
        const chunk = unsent.subarray(sent - (entries.at(-1) as Entry).offset).subarray(0, 1 + this.#random.int(300));
        sent += chunk.length;
        return chunk;
      },
      acknowledge,
      [Symbol.dispose]: () => {
        isClosed = true;
      },
    };
  }

  get #last(): Entry {
    return this.#entries.at(-1) as Entry;
  }

  #branch(entries: Entry[]): void {
    [this.#entries, this.#replid, this.#selected] = [entries, `${this.host}${this.#histories.size}`, -1];
    this.#histories.set(this.#replid, entries);
    this.awaitReplicas();
  }
}

const listOf = (items: readonly string[]) =>
  ({ type: "list", size: items.length, items: items.map((item) => Buffer.from(item)) }) as const;

async function* keysOf(data: Data): AsyncGenerator<RdbKey> {
  for (const { database, key, items } of entriesOf(data)) {
    yield { database, key: Buffer.from(key), expiresAt: undefined, value: listOf(items) };
  }
}
