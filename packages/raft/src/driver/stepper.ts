/**
 * Feeds inputs to the core and performs the resulting batches of effects, one at a time and in order. A batch with
 * something that must reach the disk first holds up everything after it. All others are performed without waiting.
 * Inputs that arrive meanwhile are queued; the limits on proposals and connections bound the queue.
 */
import { messageOf } from "@coracle/base";
import type { Core } from "../core/core.ts";
import type { Batch, Input } from "../core/types.ts";
import { RaftError } from "../errors.ts";

/** Heartbeats are dropped once this many inputs are queued: a disk may hang for hours, and each read sends one. */
const MAX_QUEUED_FOR_HEARTBEATS = 4096;

export interface Effects {
  /** Persists what must be durable before the rest of the batch; undefined if there is nothing. */
  persist(batch: Batch): Promise<void> | undefined;
  /** Performs the rest of the batch. */
  perform(batch: Batch): void;
  /** Reports a permanent failure: of the disk, or a defect. */
  fail(error: RaftError): void;
}

interface Queued {
  readonly input: Input;
  /** Called once the batch was performed. */
  readonly done: ((batch: Batch) => void) | undefined;
}

export class Stepper {
  readonly #core: Core;
  readonly #effects: Effects;
  #queue: Queued[] = [];
  #isRunning = false;
  #isHalted = false;
  #idleWaiters: (() => void)[] = [];

  constructor(core: Core, effects: Effects) {
    this.#core = core;
    this.#effects = effects;
  }

  submit(input: Input, done?: (batch: Batch) => void): void {
    if (this.#isHalted) return;
    // Ignore ticks while the disk holds everything up. Ticks that pile up would cause a needless election.
    if (input.type === "tick" && this.#isRunning) return;
    const isHeartbeat = input.type === "message" && input.message.type === "heartbeat";
    if (isHeartbeat && this.#queue.length >= MAX_QUEUED_FOR_HEARTBEATS) return;
    this.#queue.push({ input, done });
    if (!this.#isRunning) this.#run();
  }

  /** Accepts no more inputs; resolves when nothing is under way. */
  async halt(): Promise<void> {
    this.#isHalted = true;
    this.#queue = [];
    if (this.#isRunning) await new Promise<void>((resolve) => this.#idleWaiters.push(resolve));
  }

  #run(): void {
    this.#isRunning = true;
    try {
      for (let at = 0; at < this.#queue.length; at++) {
        const { input, done } = this.#queue[at] as Queued;
        const batch = this.#core.step(input);
        const persisted = this.#effects.persist(batch);
        if (persisted) {
          this.#queue = this.#queue.slice(at + 1);
          this.#resumeAfter(persisted, batch, done);
          return;
        }
        this.#finish(batch, done);
      }
      this.#queue = [];
    } catch (error) {
      this.#fail(error);
    }
    this.#becomeIdle();
  }

  #resumeAfter(persisted: Promise<void>, batch: Batch, done: Queued["done"]): void {
    persisted
      .then(() => this.#finish(batch, done))
      .then(
        () => this.#run(),
        (error: unknown) => {
          this.#fail(error);
          this.#becomeIdle();
        },
      );
  }

  #finish(batch: Batch, done: Queued["done"]): void {
    this.#effects.perform(batch);
    done?.(batch);
  }

  #becomeIdle(): void {
    this.#isRunning = false;
    for (const resolve of this.#idleWaiters.splice(0)) resolve();
  }

  #fail(error: unknown): void {
    this.#isHalted = true;
    this.#queue = [];
    const message = messageOf(error);
    this.#effects.fail(error instanceof RaftError ? error : new RaftError("failed", message, { cause: error }));
  }
}
