/** Reads whole keys from a primary of the source, by DUMP. */
import { type Client, formatReply } from "../client/client.ts";
import { KvStoreError } from "../errors.ts";
import type { Words } from "../rdb/commands.ts";
import { addressOf, infoIn, openRedis, type RedisAddress, refusedBy } from "../redis/connection.ts";
import { itemsOf, type Reply, ReplyError } from "../reply.ts";
import { slotOf } from "../shards/slot.ts";
import { MAX_TIME_MS } from "../store/encoding/value.ts";
import { databaseOf, type KeyId, keyOf, runsOf } from "./key-id.ts";
import type { SourcePoint } from "./progress.ts";
import { isForbidden, isPrimary, PROBE_KEY, timeMsIn } from "./source-info.ts";

export interface KeyDump {
  readonly id: KeyId;
  readonly payload: Buffer | "missing" | "too-large";
  readonly expiresAt: number | undefined;
}

export interface KeyDumps {
  /** Where the replication stream was. That is exact only for a transaction. */
  readonly point: SourcePoint;
  /** On the source's clock. */
  readonly timeMs: number;
  /** False if the expiries come from PTTL. They are then late by the time that its replies took. */
  readonly areExpiriesExact: boolean;
  readonly keys: readonly KeyDump[];
}

const MAX_READ_BYTES = 8 * 1024 * 1024;
/**
 * Of a key in the source's memory. DUMP stalls the source, so it is not tried where it will hardly fit into a reply.
 * @limit kvstore: in a live migration, the MEMORY USAGE of a key copied with DUMP. Migrations by scan use DUMP for
 * every key | the key is skipped. You can't cut over until you split or delete the key
 */
const MAX_MEMORY_BYTES = 512 * 1024 * 1024;
/** Where MEMORY USAGE is forbidden. */
const ASSUMED_BYTES = 64 * 1024;
const TIMEOUT_MS = 60_000;
const STATE = [
  ["INFO", "server"],
  ["INFO", "replication"],
];

export class KeyReader implements AsyncDisposable {
  readonly #node: RedisAddress;
  readonly #signal: AbortSignal | undefined;
  #client: Client | undefined;
  #hasExpireTime = false;

  constructor(node: RedisAddress, signal?: AbortSignal) {
    this.#node = node;
    this.#signal = signal;
  }

  /** Yields a few megabytes at a time, or one larger key. A key's expiry may be older than its value. */
  async *read(ids: readonly KeyId[]): AsyncGenerator<KeyDumps> {
    const { runs, tooLarge } = await this.#plan(ids);
    if (tooLarge.length > 0) yield await this.#leaveOut(tooLarge);
    for (const run of runs) yield* this.#readOrSplit(run, false);
  }

  /** Reads the first few megabytes of the keys in transactions, and resolves with those in their order. */
  async readAtomically(ids: readonly KeyId[]): Promise<KeyDumps[]> {
    const { runs, tooLarge } = await this.#plan(ids);
    const [info = null] = await this.#call([["INFO", "cluster"]]);
    const groups = infoIn(info).cluster_enabled === "1" ? bySlot(runs[0] ?? []) : runs.slice(0, 1);
    const found = tooLarge.length > 0 ? [await this.#leaveOut(tooLarge)] : [];
    let totalBytes = 0;
    for (const group of groups)
      for await (const dumps of this.#readOrSplit(group, true)) {
        found.push(dumps);
        for (const { payload } of dumps.keys) totalBytes += payload.length;
        if (totalBytes > MAX_READ_BYTES) return found;
      }
    return found;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#client?.[Symbol.asyncDispose]();
    this.#client = undefined;
  }

  async #plan(ids: readonly KeyId[]) {
    const replies = await this.#callForEach(ids, "MEMORY", "USAGE");
    const sizes = new Map(ids.map((id, i) => [id, replies[i]]));
    const sizeOf = (id: KeyId): number => (sizes.get(id) instanceof ReplyError ? ASSUMED_BYTES : Number(sizes.get(id)));
    const readable = ids.filter((id) => sizeOf(id) <= MAX_MEMORY_BYTES);
    return {
      runs: runsOf(readable, MAX_READ_BYTES, sizeOf),
      tooLarge: ids.filter((id) => sizeOf(id) > MAX_MEMORY_BYTES),
    };
  }

  /** MEMORY USAGE only samples a collection, so a reply may still be longer than a client takes. */
  async *#readOrSplit(ids: readonly KeyId[], isAtomic: boolean): AsyncGenerator<KeyDumps> {
    try {
      yield await this.#dump(ids, isAtomic);
    } catch (error) {
      if (!(error instanceof KvStoreError && error.code === "protocol")) throw error;
      await this[Symbol.asyncDispose]();
      if (ids.length === 1) yield await this.#leaveOut(ids);
      else for (const id of ids) yield* this.#readOrSplit([id], isAtomic);
    }
  }

  async #leaveOut(ids: readonly KeyId[]): Promise<KeyDumps> {
    const keys = ids.map((id): KeyDump => ({ id, payload: "too-large", expiresAt: undefined }));
    return { ...(await this.#dump([], false)), keys };
  }

  async #dump(ids: readonly KeyId[], isAtomic: boolean): Promise<KeyDumps> {
    await this.#connect();
    const areExpiriesExact = this.#hasExpireTime;
    const { state, time, expiries, payloads } = await (isAtomic ? this.#askAtomically(ids) : this.#ask(ids));
    this.#refuseErrors([...state.filter((reply) => !isForbidden(reply)), ...expiries, ...payloads]);
    const info = infoIn(state.map(formatReply).join("\n"));
    if (!isPrimary(info))
      throw new KvStoreError("connection", `The Redis at ${addressOf(this.#node)} is no longer a primary.`);
    const timeMs = time ?? timeMsIn(null, info);
    const since = areExpiriesExact ? 0 : Math.floor(timeMs);
    return {
      point: {
        runId: info.run_id ?? "",
        replid: info.master_replid ?? "",
        offset: Number(info.master_repl_offset ?? 0),
      },
      timeMs,
      areExpiriesExact,
      keys: ids.map((id, i) => {
        const [expiry, payload] = [Number(expiries[i]), (payloads[i] as Buffer | null) ?? "missing"] as const;
        return { id, payload, expiresAt: expiry < 0 ? undefined : Math.min(since + expiry, MAX_TIME_MS) };
      }),
    };
  }

  get #expiryCommand(): string {
    return this.#hasExpireTime ? "PEXPIRETIME" : "PTTL";
  }

  /** The clock is read right after the expiries, and before the slow DUMPs. */
  async #ask(ids: readonly KeyId[]) {
    const [expiries, [time, ...state]] = await Promise.all([
      this.#callForEach(ids, this.#expiryCommand),
      this.#call([["TIME"], ...STATE]),
    ]);
    return {
      state,
      time: timeMsIn(time, infoIn(state[0] ?? null)),
      expiries,
      payloads: await this.#callForEach(ids, "DUMP"),
    };
  }

  async #askAtomically(ids: readonly KeyId[]) {
    const reads = ids.flatMap((id) => [select(id), [this.#expiryCommand, keyOf(id)], ["DUMP", keyOf(id)]]);
    const all = await this.#call([["MULTI"], ...STATE, ...reads, ["SELECT", "0"], ["EXEC"]]);
    const replies = itemsOf(all.at(-1) ?? null);
    this.#refuseErrors([...all, ...replies]);
    const column = (at: number) => ids.map((_, i) => replies[STATE.length + 3 * i + at] ?? null);
    return { state: replies.slice(0, STATE.length), time: undefined, expiries: column(1), payloads: column(2) };
  }

  /** Selects only where the database changes, and ends in database 0. So a source with only that needs no SELECT. */
  async #callForEach(ids: readonly KeyId[], ...words: Words): Promise<Reply[]> {
    const commands: Words[] = [];
    let database = 0;
    for (const id of ids) {
      if (databaseOf(id) !== database) commands.push(select(id));
      database = databaseOf(id);
      commands.push([...words, keyOf(id)]);
    }
    if (database > 0) commands.push(["SELECT", "0"]);
    const replies = await this.#call(commands);
    this.#refuseErrors(replies.filter((_, i) => commands[i]?.[0] === "SELECT"));
    return replies.filter((_, i) => commands[i]?.[0] !== "SELECT");
  }

  #refuseErrors(replies: readonly Reply[]): void {
    const refusal = replies.find((reply) => reply instanceof ReplyError);
    if (refusal) throw refusedBy(this.#node, "to DUMP keys", refusal.message);
  }

  async #call(commands: readonly Words[]): Promise<Reply[]> {
    return (await this.#connect()).callEach(commands);
  }

  async #connect(): Promise<Client> {
    if (this.#client) return this.#client;
    this.#client = await openRedis(this.#node, TIMEOUT_MS, this.#signal);
    // Without NO-TOUCH, the source's eviction would take every key for recently used. Redis 7.0 lacks it.
    const [, expiry] = await this.#client.callEach([
      ["CLIENT", "NO-TOUCH", "ON"],
      ["PEXPIRETIME", PROBE_KEY],
    ]);
    this.#hasExpireTime = !isForbidden(expiry);
    return this.#client;
  }
}

const select = (id: KeyId): Words => ["SELECT", `${databaseOf(id)}`];

/** A cluster's transaction has the keys of one slot. */
function bySlot(ids: readonly KeyId[]): KeyId[][] {
  const groups = new Map<number, KeyId[]>();
  for (const id of ids) {
    const slot = slotOf(keyOf(id));
    if (!groups.get(slot)?.push(id)) groups.set(slot, [id]);
  }
  return [...groups.values()];
}
