/** The client for fault-injection runs (`coracle drill`). It connects to each shard's primary, and follows MOVED. */
import type { Access, Outcome } from "@coracle/drill";
import type { Client } from "./client/client.ts";
import { movedTo, openPrimary } from "./drill-connect.ts";
import { KvStoreError, messageOf } from "./errors.ts";
import type { Reply } from "./reply.ts";
import { slotOf } from "./shards/slot.ts";

/**
 * Errors that guarantee that nothing was done. After any other error, the outcome is unknown. See the table in the
 * README.
 */
const NOTHING_DONE = /^(MOVED|CLUSTERDOWN|MASTERDOWN|LOADING|NOREPLICAS|TRYAGAIN|MISCONF|NOAUTH|WRONGPASS|ERR) /;
/** The slot map is approximate: one MOVED updates the shard of a whole range of this many slots. */
const SLOTS_PER_RANGE = 256;
const MAX_REDIRECTIONS = 3;

export class RoutingClient {
  readonly #access: Access;
  readonly #timeoutMs: number | undefined;
  readonly #clients = new Map<number, Client>();
  /** The member of each shard to which the last reply pointed. Without one, the members are tried in turn. */
  readonly #redirectedTo = new Map<number, string>();
  readonly #shardOfRange = new Map<number, number>();
  #turn = 0;

  constructor(access: Access, timeoutMs?: number) {
    this.#access = access;
    this.#timeoutMs = timeoutMs;
  }

  /** `words` are a command whose first argument is a key. Never rejects. */
  async send(words: readonly string[]): Promise<Outcome<Reply>> {
    const range = Math.floor(slotOf(Buffer.from(words[1] ?? "")) / SLOTS_PER_RANGE);
    for (let left = MAX_REDIRECTIONS; ; left--) {
      const shard = this.#shardOfRange.get(range) ?? 0;
      const outcome = await this.#sendTo(shard, words);
      if (outcome.kind === "done") return outcome;
      const member = movedTo(this.#access, outcome.reason);
      const next = member?.shard ?? (member ? 0 : shard);
      if (member) this.#redirectedTo.set(next, member.name);
      if (next === shard) this.#disconnect(shard);
      this.#shardOfRange.set(range, this.#membersOf(next).length > 0 ? next : 0);
      if (next === shard || left === 0) return outcome;
    }
  }

  close(): void {
    for (const shard of [...this.#clients.keys()]) this.#disconnect(shard);
  }

  async #sendTo(shard: number, words: readonly string[]): Promise<Outcome<Reply>> {
    let isSent = false;
    try {
      const client = this.#clients.get(shard) ?? (await this.#open(shard));
      isSent = true;
      return { kind: "done", output: await client.call(...words), shard };
    } catch (error) {
      const reason = messageOf(error);
      const hadNoEffect = !isSent || (error instanceof KvStoreError && NOTHING_DONE.test(reason));
      return { kind: hadNoEffect ? "refused" : "unknown", reason };
    }
  }

  async #open(shard: number): Promise<Client> {
    const members = this.#membersOf(shard);
    const member =
      members.find(({ name }) => name === this.#redirectedTo.get(shard)) ?? members[this.#turn++ % members.length];
    this.#redirectedTo.delete(shard);
    if (!member) throw new KvStoreError("connection", "No member has an address.");
    const client = await openPrimary(this.#access, member, this.#timeoutMs);
    this.#clients.set(shard, client);
    return client;
  }

  #membersOf(shard: number) {
    const all = this.#access.members();
    const isSharded = all.some((member) => member.shard !== undefined);
    return isSharded ? all.filter((member) => member.shard === shard) : all;
  }

  #disconnect(shard: number): void {
    void this.#clients.get(shard)?.[Symbol.asyncDispose]();
    this.#clients.delete(shard);
  }
}
