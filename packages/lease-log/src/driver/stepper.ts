/**
 * Feeds inputs to the protocol's state machine (../core) and performs the resulting batches of effects, in order. A
 * batch whose `meta` or `truncateAfter` must reach the disk first holds up everything after it. All other batches are
 * performed without waiting. Inputs that arrive meanwhile are queued; the limits on proposals and connections bound the
 * queue.
 */
import type { Core } from "../core/core.ts";
import type { EffectBatch, Input, StepTime } from "../core/types.ts";
import { LeaseLogError } from "../errors.ts";
import type { Proposal } from "./proposals.ts";

/** Data that comes with an input but does not concern the core. */
export interface InputPayload {
  readonly proposals?: readonly Proposal[];
  readonly block?: Buffer;
  /** Called once the batch was performed. */
  readonly done?: (batch: EffectBatch) => void;
}

export interface StepperHooks {
  /** The current time, and how much is left of the term that the core knows of. */
  stepTime(): StepTime;
  /** Performs the effects that must be durable before the others run. Undefined if there are none. */
  persist(batch: EffectBatch): Promise<void> | undefined;
  /** Performs the step's other effects. */
  perform(input: Input, batch: EffectBatch, payload: InputPayload): void;
  /** Called if the input that this payload came with is no longer accepted. */
  drop(payload: InputPayload): void;
  /** Reports a permanent failure: of the disk, or a defect. */
  fail(error: LeaseLogError): void;
}

export class Stepper {
  readonly #core: Core;
  readonly #hooks: StepperHooks;
  #queue: { readonly input: Input; readonly payload: InputPayload }[] = [];
  /** How many inputs of the queue were taken. `shift` would need seconds for those that a stalled disk piles up. */
  #taken = 0;
  #isRunning = false;
  #isHalted = false;
  #idleWaiters: (() => void)[] = [];

  constructor(core: Core, hooks: StepperHooks) {
    this.#core = core;
    this.#hooks = hooks;
  }

  submit(input: Input, payload: InputPayload = NO_PAYLOAD): void {
    if (this.#isHalted) this.#hooks.drop(payload);
    else this.#queue.push({ input, payload });
    if (!this.#isHalted && !this.#isRunning) this.#run();
  }

  /** Accepts no more inputs; resolves when nothing is under way. */
  async halt(): Promise<void> {
    this.#halt();
    if (this.#isRunning) await new Promise<void>((resolve) => this.#idleWaiters.push(resolve));
  }

  #run(): void {
    this.#isRunning = true;
    try {
      for (let next = this.#queue[this.#taken]; next; next = this.#queue[this.#taken]) {
        this.#taken++;
        const { input, payload } = next;
        const batch = this.#core.step(input, this.#hooks.stepTime());
        const persisted = this.#hooks.persist(batch);
        if (persisted) {
          this.#resumeAfter(persisted, input, batch, payload);
          return;
        }
        this.#finish(input, batch, payload);
      }
    } catch (error) {
      this.#fail(error);
    }
    this.#becomeIdle();
  }

  #resumeAfter(persisted: Promise<void>, input: Input, batch: EffectBatch, payload: InputPayload): void {
    persisted
      .then(() => this.#finish(input, batch, payload))
      .then(
        () => this.#run(),
        (error: unknown) => {
          this.#fail(error);
          this.#becomeIdle();
        },
      );
  }

  #finish(input: Input, batch: EffectBatch, payload: InputPayload): void {
    this.#hooks.perform(input, batch, payload);
    payload.done?.(batch);
  }

  #becomeIdle(): void {
    this.#queue = [];
    this.#taken = 0;
    this.#isRunning = false;
    for (const resolve of this.#idleWaiters.splice(0)) resolve();
  }

  #halt(): void {
    this.#isHalted = true;
    for (const { payload } of this.#queue.splice(this.#taken)) this.#hooks.drop(payload);
  }

  #fail(error: unknown): void {
    this.#halt();
    const message = error instanceof Error ? error.message : String(error);
    this.#hooks.fail(error instanceof LeaseLogError ? error : new LeaseLogError("failed", message, { cause: error }));
  }
}

const NO_PAYLOAD: InputPayload = {};

/** Whether a batch may contain anything besides appends, sends and commits. */
export function isOffFastPath(input: Input, batch: EffectBatch): boolean {
  if (input.type !== "durable" && input.type !== "entries-sent" && input.type !== "propose" && input.type !== "message")
    return true;
  if (input.type === "message" && input.message.type !== "ack" && input.message.type !== "append") return true;
  return (
    batch.record !== undefined || batch.stepDown !== undefined || batch.lost !== undefined || batch.snapshots.length > 0
  );
}
