/** The server's interface to key eviction. It does nothing while `maxmemory` is unset. */

import { KvStoreError } from "../../errors.ts";
import type { ReplyError } from "../../reply.ts";
import { OPERATIONS } from "../../store/apply/operations.ts";
import type { CurrentOperation } from "../../store/keyspace.ts";
import type { Args } from "../command.ts";
import { type Access, keyHashOf } from "../eviction/access-tracker.ts";
import { isDeniedOnOom, OUT_OF_MEMORY, usesKeys } from "../eviction/commands.ts";
import { Evictor, type EvictorOptions } from "../eviction/evictor.ts";
import { EVICTION_CONFIG, type EvictionSettings } from "../eviction/settings.ts";
import { keysOf } from "../keys-of.ts";
import type { WriteBarrier } from "../proposal.ts";
import type { Proposer } from "../proposer.ts";
import type { Call } from "./call.ts";
import type { Command } from "./command.ts";
import type { Session } from "./session.ts";

type Options = EvictorOptions & {
  readonly proposer: Pick<Proposer, "propose" | "takePriorityWrite" | "maxGrowthBytes">;
};

/** Why a write that was accepted did not join a batch after all. */
export const NO_ROOM = new KvStoreError("ended", OUT_OF_MEMORY.message);
const NO_ROOM_FOR_EXEC = new KvStoreError("ended", `EXECABORT Transaction discarded because of: ${NO_ROOM.message}`);

export class Eviction {
  readonly #options: Options;
  #settings: EvictionSettings;
  #evictor: Evictor | undefined;

  constructor(options: Options, settings: EvictionSettings) {
    this.#options = options;
    this.#settings = settings;
    this.#configure(settings);
  }

  get settings(): EvictionSettings {
    return this.#settings;
  }

  /** Undefined while `maxmemory` is unset. */
  get evictor(): Pick<Evictor, "usedBytes" | "isCounting" | "isFull" | "wouldOverflow" | "accesses"> | undefined {
    return this.#evictor;
  }

  /** Whether writes that need room are refused. */
  get isFull(): boolean {
    return this.#evictor?.isFull === true;
  }

  /** Changes a setting by its name in CONFIG. Returns the reason if the value is invalid. */
  set(name: string, text: string): string | undefined {
    try {
      const [key, parse] = EVICTION_CONFIG.get(name) ?? [];
      if (key && parse) this.#configure({ [key]: parse(text) });
      return undefined;
    } catch (error) {
      if (error instanceof KvStoreError && error.code === "bad-config") return error.message;
      throw error;
    }
  }

  #configure(change: Partial<EvictionSettings>): void {
    this.#settings = { ...this.#settings, ...change };
    if (this.#settings.maxmemory === 0) this.stop();
    else if (this.#evictor) this.#evictor.configure(this.#settings);
    else {
      const evictor = new Evictor(this.#options, this.#settings);
      this.#evictor = evictor;
      const { proposer, backend } = this.#options;
      // During an import, the source's later commands need every key that it has.
      proposer.takePriorityWrite = () => (backend.store.isImporting ? undefined : evictor.nextEvictions());
      proposer.maxGrowthBytes = () => evictor.maxGrowthBytes;
    }
  }

  stop(): void {
    this.#evictor?.stop();
    this.#evictor = undefined;
    this.#options.proposer.takePriorityWrite = undefined;
    this.#options.proposer.maxGrowthBytes = undefined;
  }

  /** Why the command is refused now, if it is. A transaction is refused as a whole, before any of it runs. */
  refusal(session: Session, command: Command, args: Args): ReplyError | undefined {
    if (!this.#evictor?.isOverLimit) return undefined;
    const calls = command.name === "exec" ? session.transaction.queued : [{ command, args }];
    if (!calls.some((call) => isDeniedOnOom(call.command, call.args)) || !this.#evictor.isFull) return undefined;
    // A client that has asked the wrong shard must learn the right one, which may have room.
    const { ownership } = this.#options.backend.store;
    return keysOf(command, args).some((key) => ownership.isForeign(key)) ? undefined : OUT_OF_MEMORY;
  }

  /** Repeats `refusal` after `first`, when the calls join a batch: the writes queued before them may fill the store. */
  barrierFor(session: Session, calls: readonly Call[], first: WriteBarrier | undefined): WriteBarrier | undefined {
    if (!this.#evictor) return first;
    const isExec = calls[0]?.kind === "session" && calls[0].command.name === "exec";
    const commands = isExec ? session.transaction.queued : calls;
    const isRefused = (): boolean =>
      this.isFull && commands.some((call) => "command" in call && this.refusal(session, call.command, call.args));
    return () => first?.() ?? (isRefused() ? Promise.reject(isExec ? NO_ROOM_FOR_EXEC : NO_ROOM) : undefined);
  }

  /** Like `refusal`, for a function, or a script that declares flags. */
  refusalByFlags(flags: readonly string[]): ReplyError | undefined {
    return this.#evictor?.isFull && !flags.includes("allow-oom") && !flags.includes("no-writes")
      ? OUT_OF_MEMORY
      : undefined;
  }

  /** Records the keys that a command reads. */
  recordAccess(session: Session, command: Command, args: Args, database = session.database): void {
    if (!this.#evictor || !usesKeys(command, args)) return;
    if (session.client.isNoTouch && command.name !== "touch") return;
    for (const key of keysOf(command, args)) this.#evictor.read(database, key);
  }

  /** Records a change of the data, as a `ChangeListener` gets it. Returns whether it is an eviction. */
  recordChange(
    key: Uint8Array | undefined,
    stored: Buffer | undefined,
    operation: CurrentOperation | undefined,
    database?: number,
  ): boolean {
    if (!this.#evictor) return false;
    if (!key || database === undefined) this.#evictor.replaced(database);
    else if (!stored) return this.#evictor.removed(database, key, operation);
    else if (operation?.code !== OPERATIONS.reap.code) this.#evictor.written(database, key, stored);
    return false;
  }

  /** Undefined while `maxmemory` is unset. */
  accessOf(database: number, key: Uint8Array): Access | undefined {
    return this.#evictor?.accesses.of(keyHashOf(this.#options.backend.store.ownership.space, database, key));
  }

  /** Sets a key's idle time or frequency, for RESTORE. */
  setAccess(database: number, key: Uint8Array, access: Partial<Access>): void {
    this.#evictor?.accesses.set(keyHashOf(this.#options.backend.store.ownership.space, database, key), access);
  }
}
