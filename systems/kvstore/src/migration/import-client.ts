/**
 * The client of IMPORT (server/commands/import.ts), for one shard. Calls run in order, are safe to repeat, and are
 * repeated through failovers. They reject with an `ImportError` if the shard refuses, which has then changed nothing.
 *
 * Send `restart`, `finish` and `abort` to the first shard before the others, so that it decides a race between them.
 */

import { Client, countKeys, formatReply, type Target } from "../client/client.ts";
import type { SendFreeze } from "../client/freeze.ts";
import { KvStoreError } from "../errors.ts";
import type { Words } from "../rdb/commands.ts";
import { layoutAt } from "../read-layout.ts";
import { unlessRefused } from "../redis/queries.ts";
import { type Reply, ReplyError } from "../reply.ts";
import { type ImportCommand, type ImportStatus, packCommands } from "../server/import/protocol.ts";
import { countSlots, SLOTS, type SlotRanges } from "../shards/slot.ts";
import type { ImportRefusal } from "../store/apply/import-steps.ts";
import type { ImportRecord, Stamped } from "../store/keyspaces/import-record.ts";
import { isTransientReply, type RetryOptions, ShardLink, withRetries } from "./shard-link.ts";

export type { ImportCommand, ImportRecord, ImportRefusal, ImportStatus, RetryOptions, Stamped };

/** About a thousand commands are fastest. */
export interface ImportBatch {
  readonly stream: string;
  /** The position that the stream must have; empty at first. */
  readonly from: string;
  /** One that the stream never had, unless there are no commands. If it has it now, the batch counts as applied. */
  readonly to: string;
  readonly commands: readonly ImportCommand[];
}

export class ImportError extends KvStoreError {
  readonly reason: ImportRefusal;
  /** Of the command at which the batch failed. */
  readonly commandIndex: number | undefined;

  constructor(reason: ImportRefusal, message: string, commandIndex?: number) {
    super("refused", message);
    this.reason = reason;
    this.commandIndex = commandIndex;
  }
}

const statusAt = async (client: Client): Promise<ImportStatus> =>
  JSON.parse(formatReply(await client.call("IMPORT", "STATUS"))) as ImportStatus;

export class ImportClient implements AsyncDisposable {
  readonly shard: number;
  /** As of when this client was opened. They don't change during an import. */
  readonly slots: SlotRanges;
  readonly #isSharded: boolean;
  readonly #link: ShardLink;
  /** By connection, since members may have different settings. */
  readonly #limits = new WeakMap<Client, Pick<ImportStatus, "maxWordBytes" | "maxBatchBytes">>();

  /** `slots` is undefined without shards. */
  constructor(target: Target, shard: number, slots: SlotRanges | undefined, options: RetryOptions = {}) {
    this.shard = shard;
    this.slots = slots ?? [[0, SLOTS - 1]];
    this.#isSharded = slots !== undefined;
    this.#link = new ShardLink(target, shard, options);
  }

  /** From the primary, with all that it has acknowledged. */
  status(): Promise<ImportStatus> {
    return this.#link.run(statusAt);
  }

  /** Once the shard serves. The status may lack the newest keys, so it only stands in if DBSIZE is refused. */
  async countKeys(): Promise<number> {
    const count = async (client: Client) => (this.#isSharded ? Number(await client.call("DBSIZE")) : countKeys(client));
    return (await this.#link.run((client) => count(client).catch(unlessRefused))) ?? (await this.status()).keys;
  }

  /** Makes writers wait until this client is closed (client/freeze.ts). `id` is that of the import to come. */
  freezer(id: string): SendFreeze {
    return (step) => this.#link.run((client) => client.call("REPLACEMENT", step, id));
  }

  /**
   * `replace` deletes all keys and function libraries, also those of an import that has finished. With `frozen`, only if
   * the freeze has lasted.
   */
  begin(
    id: string,
    options: { readonly source: string; readonly replace?: boolean | "frozen" | undefined },
  ): Promise<void> {
    const mode = options.replace === "frozen" ? "REPLACE-FROZEN" : "REPLACE";
    const slots = this.#isSharded ? JSON.stringify(this.slots) : "";
    return this.#step("BEGIN", id, options.source, slots, ...(options.replace ? [mode] : []));
  }

  /** Drops keys, libraries and positions for a new copy. The notes stay. */
  restart(id: string, newId: string): Promise<void> {
    return this.#step("RESTART", id, newId);
  }

  /** All or nothing. The commands are copied before this returns. */
  apply(id: string, { stream, from, to, commands }: ImportBatch): Promise<void> {
    const packed = packCommands(commands);
    return this.#link.run(async (client) => {
      const { maxWordBytes, maxBatchBytes } = this.#limits.get(client) ?? (await statusAt(client));
      this.#limits.set(client, { maxWordBytes, maxBatchBytes });
      if (packed.length > maxBatchBytes)
        throw this.#refused("too-large", `a batch has ${packed.length} bytes; MAX_VALUE_MIB allows ${maxBatchBytes}`);
      const pieces: Buffer[] = [];
      for (let at = 0; at < packed.length; at += maxWordBytes) pieces.push(packed.subarray(at, at + maxWordBytes));
      await this.#send(client, ["APPLY", id, stream, from, to, ...pieces]);
    });
  }

  /** Stores a text in the record, also after the import's end. An empty one removes the name. */
  note(id: string, name: string, text: string): Promise<void> {
    return this.#step("NOTE", id, name, text);
  }

  /** From then on the shard serves clients, and keys expire. */
  finish(id: string): Promise<void> {
    return this.#step("FINISH", id);
  }

  /** Drops the copy, and lets the empty shard serve clients. */
  abort(id: string): Promise<void> {
    return this.#step("ABORT", id);
  }

  /** Pipelines reads of this shard's keys, which see what is past its expiry too. Errors are among the results. */
  read(commands: readonly Words[], database = 0): Promise<Reply[]> {
    const requests = [["SELECT", String(database)], ...commands].map((words) =>
      words.map((word) => (typeof word === "string" ? Buffer.from(word, "latin1") : word)),
    );
    return this.#link.run(async (client) => {
      const [selected, ...replies] = await client.callEach(requests);
      const failure = selected instanceof ReplyError ? selected : replies.find(isTransientReply);
      if (failure) throw new KvStoreError("refused", failure.message);
      return replies;
    });
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#link[Symbol.asyncDispose]();
  }

  #step(...words: readonly string[]): Promise<void> {
    return this.#link.run((client) => this.#send(client, words));
  }

  async #send(client: Client, words: Words): Promise<void> {
    const [reply] = await client.callEach([["IMPORT", ...words]]);
    if (!(reply instanceof ReplyError)) return;
    const [, reason, index, text] = /^NOIMPORT (\S+) (?:#(\d+) )?(.*)$/s.exec(reply.message) ?? [];
    if (text === undefined) throw new KvStoreError("refused", reply.message);
    throw this.#refused(reason as ImportRefusal, text, index === undefined ? undefined : Number(index));
  }

  #refused(reason: ImportRefusal, text: string, commandIndex?: number): ImportError {
    const who = this.#isSharded ? `Shard ${this.shard}` : "kvstore";
    return new ImportError(reason, `${who} refused: ${text.replace(/\.$/, "")}.`, commandIndex);
  }
}

/** One client for each shard that has slots, in order, or a single one without shards. `target` is any member. */
export function openImportClients(target: Target, options: RetryOptions = {}): Promise<readonly ImportClient[]> {
  return withRetries(options, async () => {
    await using client = await Client.open(target);
    const [known] = await client.callEach([["IMPORT", "READ"]]);
    if (known instanceof ReplyError && known.message.startsWith("ERR unknown command"))
      throw new KvStoreError(
        "refused",
        `${target.host}:${target.port} can't import: that needs kvstore 0.2.0 or later.`,
      );
    const owners = (await layoutAt(client))?.shards.filter(({ slots }) => slots.length > 0);
    if (!owners) return [new ImportClient(target, 0, undefined, options)];
    if (countSlots(owners.flatMap(({ slots }) => slots)) !== SLOTS)
      throw new KvStoreError("connection", "Some slots have no owner now. See: kvstore status");
    return owners.map(({ shard, slots }) => new ImportClient(target, shard, slots, options));
  });
}
