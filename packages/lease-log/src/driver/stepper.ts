/**
 * Feeds inputs to the protocol's state machine (../core) and performs the resulting batches of effects, in order. A
 * batch whose `meta` or `truncateAfter` must reach the disk first holds up everything after it. All other batches are
 * performed without waiting. Inputs that arrive meanwhile are queued; the limits on proposals and connections bound the
 * queue.
 */
import type { Core } from "../core/core.ts";
import type { Batch, Input, Instant } from "../core/types.ts";
import { LeaseLogError } from "../errors.ts";
import type { Proposal } from "./proposals.ts";

/** Data that comes with an input but does not concern the core. */
export interface Payload {
  readonly proposals?: readonly Proposal[];
  readonly block?: Buffer;
  /** Called once the batch was performed. */
  readonly done?: (batch: Batch) => void;
}

export interface Effects {
  /** The current time, and how much is left of the term that the core knows of. */
  instant(): Instant;
  /**
   * Performs the first half of a batch: what must be durable before the rest. Undefined if there is nothing to wait
   * for.
   */
  persist(batch: Batch): Promise<void> | undefined;
  /** Performs the rest of the batch. */
  perform(input: Input, batch: Batch, payload: Payload): void;
  /** Called if the input that this payload came with is no longer accepted. */
  drop(payload: Payload): void;
  /** Reports a permanent failure: of the disk, or a defect. */
  fail(error: LeaseLogError): void;
}

export class Stepper {
  readonly #core: Core;
  readonly #effects: Effects;
  #queue: { readonly input: Input; readonly payload: Payload }[] = [];
  #isRunning = false;
  #isHalted = false;
  #idle: (() => void)[] = [];

  constructor(core: Core, effects: Effects) {
    this.#core = core;
    this.#effects = effects;
  }

  submit(input: Input, payload: Payload = NONE): void {
    if (this.#isHalted) this.#effects.drop(payload);
    else this.#queue.push({ input, payload });
    if (!this.#isHalted && !this.#isRunning) this.#run();
  }

  /** Accepts no more inputs; resolves when nothing is under way. */
  async halt(): Promise<void> {
    this.#halt();
    if (this.#isRunning) await new Promise<void>((resolve) => this.#idle.push(resolve));
  }

  #run(): void {
    this.#isRunning = true;
    try {
      while (this.#queue.length > 0) {
        const batchOfInputs = this.#queue;
        this.#queue = [];
        for (const [i, { input, payload }] of batchOfInputs.entries()) {
          const batch = this.#core.step(input, this.#effects.instant());
          const persisted = this.#effects.persist(batch);
          if (persisted) {
            this.#queue.unshift(...batchOfInputs.slice(i + 1));
            this.#resumeAfter(persisted, input, batch, payload);
            return;
          }
          this.#finish(input, batch, payload);
          if (!this.#isHalted) continue;
          for (const rest of batchOfInputs.slice(i + 1)) this.#effects.drop(rest.payload);
          break;
        }
      }
    } catch (error) {
      this.#fail(error);
    }
    this.#rest();
  }

  #resumeAfter(persisted: Promise<void>, input: Input, batch: Batch, payload: Payload): void {
    persisted
      .then(() => this.#finish(input, batch, payload))
      .then(
        () => this.#run(),
        (error: unknown) => {
          this.#fail(error);
          this.#rest();
        },
      );
  }

  #finish(input: Input, batch: Batch, payload: Payload): void {
    this.#effects.perform(input, batch, payload);
    payload.done?.(batch);
  }

  #rest(): void {
    this.#isRunning = false;
    for (const resolve of this.#idle.splice(0)) resolve();
  }

  #halt(): void {
    this.#isHalted = true;
    for (const { payload } of this.#queue.splice(0)) this.#effects.drop(payload);
  }

  #fail(error: unknown): void {
    this.#halt();
    const message = error instanceof Error ? error.message : String(error);
    this.#effects.fail(error instanceof LeaseLogError ? error : new LeaseLogError("failed", message, { cause: error }));
  }
}

const NONE: Payload = {};

/** Whether a batch may contain anything besides appends, sends and commits. */
export function isRare(input: Input, batch: Batch): boolean {
  if (input.type !== "durable" && input.type !== "fed" && input.type !== "propose" && input.type !== "message")
    return true;
  if (input.type === "message" && input.message.type !== "ack" && input.message.type !== "append") return true;
  return (
    batch.record !== undefined || batch.stepDown !== undefined || batch.lost !== undefined || batch.snapshots.length > 0
  );
}
