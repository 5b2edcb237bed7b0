/**
 * Saves the last writes of a store that stops as a whole, as in an uninstall.
 *
 * A member can't tell that from a rolling update, so each one hands over and stops as usual. Then it gives the agent
 * what its log has beyond the archive. Whoever has acknowledged a write has applied it, so a shard's longest final log
 * has them all. It goes into memory, so that no member waits for the destination.
 *
 * While any member runs, the archive goes on from the running store and overtakes the final logs. Once none does, they
 * stand in for the store. All count as complete up to the last stop in any shard, since a restore needs a common moment.
 */
import { messageOf } from "@coracle/base";
import type { Tip } from "../catalogue/types.ts";
import { BackupError, isBackupError } from "../errors.ts";
import type { BackupSource, LogBatch, LogEntry, MemberState, Position, SourceMember } from "../source.ts";
import { SOURCE_TIMEOUT_MS } from "./context.ts";
import { checkContinued } from "./histories.ts";
import { within } from "./runtime.ts";
import type { AgentContext } from "./steps.ts";

/**
 * Of all shards together. Only an archive that has fallen far behind needs more.
 * @limit backups: the write log not yet archived when all members of a store stop, as in an uninstall | the archive may
 * lack the last writes. The agent logs a warning
 */
const MAX_BYTES = 64 << 20;
/** What an entry takes in memory beside its data. */
const ENTRY_BYTES = 200;
const POLL_TIMEOUT_MS = 5000;
const RELEASE_TIMEOUT_MS = 1000;

interface FinalLog extends Pick<LogBatch, "entries" | "events" | "hasWrites" | "lineage"> {
  readonly after: Position;
}

export class FinalLogs {
  /** The system's source, with the final logs in its place while they are pending. */
  readonly source: BackupSource;
  readonly #context: AgentContext;
  readonly #tipOf: (shard: number) => Tip | undefined;
  readonly #watches = new Map<string, Promise<void>>();
  /** Of the watched members that have answered. */
  readonly #states = new Map<string, MemberState>();
  readonly #logs = new Map<number, FinalLog>();
  /** Each ends a call that waits for a running member. */
  readonly #interrupts = new Set<() => void>();
  #description: Awaited<ReturnType<BackupSource["describe"]>> | undefined;
  #endMs = 0;
  #stops = 0;

  constructor(context: AgentContext, tipOf: (shard: number) => Tip | undefined) {
    const { source } = context;
    const readLog = source.readLog?.bind(source);
    this.#context = context;
    this.#tipOf = tipOf;
    this.source = source.members && readLog ? this.#wrap(source, readLog) : source;
  }

  /** How many members have been seen to stop. */
  get stops(): number {
    return this.#stops;
  }

  /** The last stop, on the entries' clock. */
  get endMs(): number {
    return this.#endMs;
  }

  /** Whether members have left final logs, and none runs. */
  get isOver(): boolean {
    return this.#endMs > 0 && !this.hasMembers;
  }

  get hasMembers(): boolean {
    return this.#states.size > 0;
  }

  /** Whether all members have stopped, and the archive still lacks some of what they have left. */
  get isPending(): boolean {
    return this.isOver && [...this.#logs].some(([shard, log]) => this.#isNeeded(shard, log));
  }

  get isStopUnderWay(): boolean {
    return this.isPending || [...this.#states.values()].some((state) => state !== "running");
  }

  /** Watches new members, and forgets what is archived. */
  async review(): Promise<void> {
    if (this.isPending) return;
    for (const [shard, log] of this.#logs) if (!this.#isNeeded(shard, log)) this.#logs.delete(shard);
    if (this.#logs.size === 0 && this.hasMembers) this.#endMs = 0;
    const { source } = this.#context;
    const members = await within(this.#context, SOURCE_TIMEOUT_MS, async (signal) => source.members?.(signal));
    for (const member of members ?? [])
      if (!this.#watches.has(member.id)) this.#watches.set(member.id, this.#watch(member));
  }

  /** Resolves once all members are released, after the context's signal has aborted. */
  async released(): Promise<void> {
    await Promise.all(this.#watches.values());
  }

  async #watch(member: SourceMember): Promise<void> {
    const { runtime, logger } = this.#context;
    const { id } = member;
    try {
      while (this.#states.get(id) !== "stopped")
        this.#states.set(id, await within(this.#context, POLL_TIMEOUT_MS, (signal) => member.poll(signal)));
      this.#stops++;
      await within(this.#context, SOURCE_TIMEOUT_MS, (signal) => this.#collect(member, signal));
    } catch (error) {
      // A member that is behind the archive reports a gap. One that does not answer is tried again by `review`.
      if (this.#states.get(id) === "stopped" && !isBackupError(error, "log-gap"))
        logger.warn("could not read the last entries of a stopped member", { member: id, reason: messageOf(error) });
    }
    this.#states.delete(id);
    for (const interrupt of this.#interrupts) interrupt();
    const unstopped = { runtime, signal: new AbortController().signal };
    await within(unstopped, RELEASE_TIMEOUT_MS, (signal) => member.release(signal)).catch(() => undefined);
    this.#watches.delete(id);
  }

  /** The members of a shard extend one final log side by side, so that a slow one holds up no other. */
  async #collect(member: SourceMember, signal: AbortSignal): Promise<void> {
    const { shard } = member;
    for (let tip = this.#tipOf(shard); tip && !signal.aborted; tip = this.#tipOf(shard)) {
      const known = this.#logs.get(shard);
      const log: FinalLog = (known && restOf(known, tip.position)) ?? { after: tip.position, entries: [], events: [] };
      const position = log.entries.at(-1) ?? log.after;
      const batch = await member.readFinalLog(position, signal);
      checkContinued({ position, lineage: (log.entries.length > 0 ? log : tip).lineage }, batch.lineage);
      if (this.#logs.get(shard) !== known) continue;
      this.#logs.set(shard, extended(log, batch));
      if ([...this.#logs.values()].reduce((sum, { entries }) => sum + sizeOf(entries), 0) > MAX_BYTES) {
        this.#logs.delete(shard);
        throw new BackupError("refused", `The archive is more than ${MAX_BYTES >> 20} MiB behind.`);
      }
      const stopMs = Math.max(this.#endMs, tip.untilMs + 1, batch.completeAtMs ?? 0);
      this.#endMs = Math.ceil(batch.entries.reduce((max, { timeMs }) => Math.max(max, timeMs), stopMs));
      if (batch.completeAtMs !== undefined) return;
    }
  }

  #isNeeded(shard: number, log: FinalLog): boolean {
    const tip = this.#tipOf(shard);
    const rest = tip && restOf(log, tip.position);
    return tip !== undefined && rest !== undefined && (rest.entries.length > 0 || tip.untilMs < this.#endMs);
  }

  #wrap(source: BackupSource, readLog: NonNullable<BackupSource["readLog"]>): BackupSource {
    const describe = async (signal: AbortSignal) => {
      const description = await source.describe(signal);
      if (description.store !== this.#description?.store) this.#logs.clear();
      this.#description = description;
      return description;
    };
    return {
      describe: (signal) => this.#answer(() => this.#description, describe, signal),
      readLog: (shard, after, signal) =>
        this.#answer(
          () => this.#batchAfter(shard, after),
          (limit) => readLog(shard, after, limit),
          signal,
        ),
      takeBase: source.takeBase.bind(source),
      ...(source.logEnd && { logEnd: source.logEnd.bind(source) }),
      ...(source.digestPart && { digestPart: source.digestPart.bind(source) }),
      ...(source.setClosed && { setClosed: source.setClosed.bind(source) }),
      ...(source.closedState && { closedState: source.closedState.bind(source) }),
      ...(source.origin && { origin: source.origin.bind(source) }),
      [Symbol.asyncDispose]: () => source[Symbol.asyncDispose](),
    };
  }

  #batchAfter(shard: number, after: Position): LogBatch | undefined {
    const log = this.#logs.get(shard);
    const rest = log && restOf(log, after);
    return rest && { ...rest, completeAtMs: this.#endMs };
  }

  /** Asks the running store, unless or until the final logs have the answer. */
  async #answer<T>(
    fromFinalLogs: () => T | undefined,
    ask: (signal: AbortSignal) => Promise<T>,
    signal: AbortSignal,
  ): Promise<T> {
    const final = () => (this.isPending ? fromFinalLogs() : undefined);
    const asking = new AbortController();
    const interrupt = () => void (final() && asking.abort());
    signal.addEventListener("abort", () => asking.abort(signal.reason));
    this.#interrupts.add(interrupt);
    try {
      return final() ?? (await ask(asking.signal));
    } catch (error) {
      return final() ?? Promise.reject(error);
    } finally {
      this.#interrupts.delete(interrupt);
    }
  }
}

/** Undefined if the position is not in this log. */
function restOf(log: FinalLog, after: Position): FinalLog | undefined {
  const count = after.index - log.after.index;
  if ((count === 0 ? log.after : log.entries[count - 1])?.epoch !== after.epoch) return undefined;
  const entries = log.entries.slice(count);
  const events = log.events.filter(({ index }) => index > after.index);
  return { ...log, after, entries, events, hasWrites: entries.length > 0 && log.hasWrites };
}

const extended = (log: FinalLog, { entries, events, hasWrites, lineage }: LogBatch): FinalLog => ({
  after: log.after,
  entries: log.entries.concat(entries),
  events: log.events.concat(events),
  hasWrites: log.hasWrites || hasWrites,
  lineage: entries.length > 0 ? lineage : (log.lineage ?? lineage),
});

const sizeOf = (entries: readonly LogEntry[]): number =>
  entries.reduce((sum, { data }) => sum + ENTRY_BYTES + data.length, 0);
