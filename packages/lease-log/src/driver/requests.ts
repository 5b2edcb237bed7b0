/** Admits the application's writes and reads, or says why they are refused. */
import type { Core } from "../core/core.ts";
import type { Input, StepTime } from "../core/types.ts";
import { LeaseLogError } from "../errors.ts";
import type { ProposeOptions } from "../types.ts";
import type { DiskFullTracker } from "./disk-full.ts";
import type { Proposals } from "./proposals.ts";
import type { Settings } from "./settings.ts";
import type { InputPayload } from "./stepper.ts";

interface RequestHooks {
  stepTime(): StepTime;
  submit(input: Input, payload: InputPayload): void;
}

export class Requests {
  /** Once it is set, every request is refused with it. */
  failure: LeaseLogError | undefined;
  readonly #settings: Settings;
  readonly #core: Core;
  readonly #proposals: Proposals;
  readonly #diskFull: DiskFullTracker;
  readonly #hooks: RequestHooks;
  #barriers: { readonly resolve: () => void; readonly reject: (error: LeaseLogError) => void }[] = [];
  #isSubmitScheduled = false;

  constructor(settings: Settings, core: Core, proposals: Proposals, diskFull: DiskFullTracker, hooks: RequestHooks) {
    this.#settings = settings;
    this.#core = core;
    this.#proposals = proposals;
    this.#diskFull = diskFull;
    this.#hooks = hooks;
  }

  async propose(command: Uint8Array, { isGathered = false }: ProposeOptions = {}): Promise<unknown> {
    const results = this.proposeAll([command]);
    if (isGathered) this.submitStaged();
    return (await results)[0];
  }

  proposeAll(commands: readonly Uint8Array[]): Promise<readonly unknown[]> {
    const refusal = this.refusal();
    if (refusal) return Promise.reject(refusal);
    try {
      const results = this.#proposals.stage(commands, this.#settings.clock.now());
      this.scheduleSubmit();
      return results;
    } catch (error) {
      return Promise.reject(error);
    }
  }

  refusal(): LeaseLogError | undefined {
    if (this.failure) return this.failure;
    if (!this.#core.isLeading) return this.#notPrimary();
    const { blocked } = this.#core;
    if (this.#diskFull.refusal) return this.#diskFull.refusal;
    return blocked === undefined ? undefined : new LeaseLogError("blocked", `writes are blocked: ${blocked}`);
  }

  #notPrimary(): LeaseLogError {
    const { primary } = this.#core.status(this.#settings.clock.now());
    const message = primary ? `${primary} is the primary` : "there is no primary now";
    return new LeaseLogError("not-primary", message, { primary });
  }

  /** Batches all proposals of one event loop turn into one append. They are "staged" (queued) until then. */
  scheduleSubmit(): void {
    if (this.#isSubmitScheduled || this.#core.isPaused) return;
    this.#isSubmitScheduled = true;
    setImmediate(() => {
      this.#isSubmitScheduled = false;
      this.submitStaged();
    });
  }

  submitStaged(): void {
    if (this.#core.isPaused) return;
    const proposals = this.#proposals.takeStaged();
    const count = proposals.reduce((sum, { commands }) => sum + commands.length, 0);
    if (count > 0) this.#hooks.submit({ type: "propose", count }, { proposals });
  }

  readBarrier(): Promise<void> {
    if (this.failure) return Promise.reject(this.failure);
    if (this.canRead()) return Promise.resolve();
    if (!this.#core.hasAuthority(this.#hooks.stepTime())) return Promise.reject(this.#notPrimary());
    return new Promise((resolve, reject) => this.#barriers.push({ resolve, reject }));
  }

  canRead(): boolean {
    if (this.failure) return false;
    return this.#core.canRead(this.#hooks.stepTime(), this.#settings.stateMachine.applied().index);
  }

  isReplaying(): boolean {
    const { leadingEpoch } = this.#core;
    return !this.failure && leadingEpoch !== undefined && this.#settings.stateMachine.applied().epoch < leadingEpoch;
  }

  refuseAll({ proposals = [] }: InputPayload): void {
    for (const proposal of proposals) this.#proposals.refuse(proposal, this.#notPrimary());
  }

  releaseReads(): void {
    if (this.#barriers.length > 0 && this.canRead()) for (const barrier of this.#barriers.splice(0)) barrier.resolve();
  }

  rejectAll(reason: string): void {
    const { primary } = this.#core.role;
    const other = primary === this.#settings.id ? undefined : primary;
    this.#proposals.rejectAll(reason, other);
    for (const barrier of this.#barriers.splice(0))
      barrier.reject(new LeaseLogError("not-primary", reason, { primary: other }));
  }
}
