/** CLIENT PAUSE: holds back all commands, or only those that write, until the pause is over. */
import { MAX_TIMER_MS } from "@coracle/base/async";
import type { Call } from "./call.ts";
import { mayWrite } from "./may-write.ts";
import type { Session } from "./session.ts";
import type { QueuedCommand } from "./transaction.ts";

export type PauseMode = "writes" | "all";

/** Holds back all writes but those of restores and imports (commands/freeze.ts). It ends with its session. */
export interface Freeze {
  readonly id: string;
  readonly epoch: number;
  readonly session: Session;
}

const PASSES_FREEZE = new Set(["replacement", "import"]);

export class ClientPause {
  #freeze: Freeze | undefined;
  #freezeTimer: NodeJS.Timeout | undefined;
  #paused: PauseMode | undefined;
  #endsAt = 0;
  #timer: NodeJS.Timeout | undefined;
  #waiting = new Map<Session, () => void>();

  get isOn(): boolean {
    return this.#paused !== undefined || this.#freeze !== undefined;
  }

  get freeze(): Freeze | undefined {
    return this.#freeze;
  }

  /** How many clients wait for the end of the pause. */
  get count(): number {
    return this.#waiting.size;
  }

  /** A shorter pause does not end a longer one, and a pause of writes does not end a pause of everything. */
  begin(paused: PauseMode, ms: number): void {
    const endsAt = performance.now() + ms;
    if (this.#paused !== "all") this.#paused = paused;
    this.#endsAt = Math.max(this.#endsAt, endsAt);
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => this.end(), Math.min(this.#endsAt - performance.now(), MAX_TIMER_MS)).unref();
  }

  end(): void {
    clearTimeout(this.#timer);
    this.#paused = undefined;
    this.#endsAt = 0;
    this.#resumeAll();
  }

  /** Takes the place of an earlier one. */
  beginFreeze(freeze: Freeze, ms: number): void {
    clearTimeout(this.#freezeTimer);
    this.#freeze = freeze;
    this.#freezeTimer = setTimeout(() => this.endFreeze(freeze.id), ms).unref();
  }

  endFreeze(id: string): void {
    if (this.#freeze?.id !== id) return;
    clearTimeout(this.#freezeTimer);
    this.#freeze = undefined;
    this.#resumeAll();
  }

  /** Those that are still held wait again. */
  #resumeAll(): void {
    const waiting = this.#waiting;
    this.#waiting = new Map();
    for (const resume of waiting.values()) resume();
  }

  /** Whether the pause applies to any of these calls. */
  holds(session: Session, calls: readonly Call[]): boolean {
    return calls.some(
      (call) =>
        call.kind !== "reply" &&
        this.holdsAny(session, call.command.name === "exec" ? session.transaction.queued : [call]),
    );
  }

  /** Like `holds`, for the commands of a transaction. */
  holdsAny(session: Session, commands: readonly QueuedCommand[]): boolean {
    if (this.#freeze && commands.some((queued) => isFrozen(session, queued))) return true;
    if (this.#paused !== "writes") return this.#paused === "all";
    // A shard's restore pauses the other writers for its last step.
    if (session.movePause && session.restoreId !== undefined) return false;
    return commands.some(({ command, args }) => mayWrite(session, command, args));
  }

  /** Calls `resume` once the pause is over, or the client has disconnected. */
  wait(session: Session, resume: () => void): void {
    session.server.connectionOf(session)?.keepReading();
    this.#waiting.set(session, resume);
  }

  isWaiting(session: Session): boolean {
    return this.#waiting.has(session);
  }

  /** Call this when the client has disconnected. */
  forget(session: Session): void {
    this.#waiting.get(session)?.();
    this.#waiting.delete(session);
    if (this.#freeze?.session === session) this.endFreeze(this.#freeze.id);
  }
}

const isFrozen = (session: Session, { command, args }: QueuedCommand): boolean =>
  !PASSES_FREEZE.has(command.name) && mayWrite(session, command, args);
