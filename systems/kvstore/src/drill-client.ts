/** The clients for fault-injection runs (`coracle drill`). */
import type { Access, Outcome } from "@coracle/drill";
import { Client } from "./client/client.ts";
import { movedTo, requirePrimary, targetOf } from "./drill-connect.ts";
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

/** Stays with one member, and sends it commands only once it calls itself the primary, rightly or not. */
export class MemberClient {
  readonly #access: Access;
  readonly #name: string;
  readonly #timeoutMs: number | undefined;
  #client: Client | undefined;
  #isPrimary = false;
  #shard = 0;

  constructor(access: Access, name: string, timeoutMs?: number) {
    this.#access = access;
    this.#name = name;
    this.#timeoutMs = timeoutMs;
  }

  get isPrimary(): boolean {
    return this.#isPrimary;
  }

  /** Never rejects. */
  async send(words: readonly string[]): Promise<Outcome<Reply>> {
    const member = this.#name;
    let isSent = false;
    try {
      const client = this.#client ?? (await this.#open());
      if (!this.#isPrimary) await requirePrimary(client);
      this.#isPrimary = true;
      isSent = true;
      return { kind: "done", output: await client.call(...words), shard: this.#shard, member };
    } catch (error) {
      const reason = messageOf(error);
      // A replica says MOVED to everything, and a primary to the keys of other shards.
      if (!reason.startsWith("MOVED ")) this.close();
      const hadNoEffect = !isSent || (error instanceof KvStoreError && NOTHING_DONE.test(reason));
      return { kind: hadNoEffect ? "refused" : "unknown", reason, member };
    }
  }

  close(): void {
    void this.#client?.[Symbol.asyncDispose]();
    this.#client = undefined;
    this.#isPrimary = false;
  }

  async #open(): Promise<Client> {
    const member = this.#access.members().find(({ name }) => name === this.#name);
    if (!member) throw new KvStoreError("connection", `${this.#name} has no address.`);
    this.#shard = member.shard ?? 0;
    this.#client = await Client.open(await targetOf(this.#access, member, this.#timeoutMs));
    return this.#client;
  }
}

/** Connects to each shard's primary, and follows MOVED. */
export class RoutingClient {
  readonly #access: Access;
  readonly #timeoutMs: number | undefined;
  readonly #clients = new Map<number, MemberClient>();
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
      if (next === shard || !this.#clients.get(shard)?.isPrimary) this.#disconnect(shard);
      this.#shardOfRange.set(range, this.#membersOf(next).length > 0 ? next : 0);
      if (next === shard || left === 0) return outcome;
    }
  }

  close(): void {
    for (const shard of [...this.#clients.keys()]) this.#disconnect(shard);
  }

  async #sendTo(shard: number, words: readonly string[]): Promise<Outcome<Reply>> {
    const client = this.#clients.get(shard) ?? this.#choose(shard);
    return client?.send(words) ?? { kind: "refused", reason: "No member has an address." };
  }

  #choose(shard: number): MemberClient | undefined {
    const members = this.#membersOf(shard);
    const member =
      members.find(({ name }) => name === this.#redirectedTo.get(shard)) ?? members[this.#turn++ % members.length];
    this.#redirectedTo.delete(shard);
    if (!member) return undefined;
    const client = new MemberClient(this.#access, member.name, this.#timeoutMs);
    this.#clients.set(shard, client);
    return client;
  }

  #membersOf(shard: number) {
    const all = this.#access.members();
    const isSharded = all.some((member) => member.shard !== undefined);
    return isSharded ? all.filter((member) => member.shard === shard) : all;
  }

  #disconnect(shard: number): void {
    this.#clients.get(shard)?.close();
    this.#clients.delete(shard);
  }
}
