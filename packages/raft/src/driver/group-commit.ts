/**
 * A round of replication costs each member a sync and a few packets, however few entries it has. So while a small round
 * is under way, the leader collects proposals for the next, as in Nagle's algorithm. A lone proposal never waits, and
 * large rounds still overlap.
 *
 * To Raft this is only a delay in the network. Collected proposals name their term, so no later one appends them.
 */
import type { Core } from "../core/core.ts";
import type { Batch, Input } from "../core/types.ts";
import type { Stepper } from "./stepper.ts";

/** A round of this size is worth its cost. */
const FULL_ENTRIES = 16;
const FULL_BYTES = 64 * 1024;

type Propose = Extract<Input, { type: "propose" }>;
type Done = (batch: Batch) => void;
type Progress = Pick<Core, "isLeading" | "term" | "commit" | "last">;

interface Group {
  readonly term: number;
  readonly commands: Uint8Array[];
  readonly callbacks: Done[];
  readonly timer: NodeJS.Timeout;
}

export class GroupCommit {
  readonly #core: Progress;
  readonly #stepper: Pick<Stepper, "submit">;
  readonly #maxDelayMs: number;
  #group: Group | undefined;

  constructor(core: Progress, stepper: Pick<Stepper, "submit">, maxDelayMs: number) {
    this.#core = core;
    this.#stepper = stepper;
    this.#maxDelayMs = maxDelayMs;
  }

  submit(input: Propose, done: Done): void {
    if (!this.#shouldWait(input)) {
      this.flush();
      this.#stepper.submit(input, done);
      return;
    }
    const { term } = this.#core;
    this.#group ??= {
      term,
      commands: [],
      callbacks: [],
      timer: setTimeout(() => this.flush(), this.#maxDelayMs).unref(),
    };
    this.#group.commands.push(...input.commands);
    this.#group.callbacks.push(done);
  }

  /** Call this when entries were committed. */
  flush(): void {
    if (!this.#group) return;
    const { term, commands, callbacks, timer } = this.#group;
    this.#group = undefined;
    clearTimeout(timer);
    this.#stepper.submit({ type: "propose", commands, term }, (batch) => {
      for (const done of callbacks) done(batch);
    });
  }

  #shouldWait(input: Propose): boolean {
    const { isLeading, term, commit, last } = this.#core;
    if (this.#maxDelayMs === 0 || !isLeading || last === commit || last - commit >= FULL_ENTRIES) return false;
    if ((input.term ?? term) !== term || (this.#group?.term ?? term) !== term) return false;
    const commands = [...(this.#group?.commands ?? []), ...input.commands];
    return commands.length < FULL_ENTRIES && commands.reduce((sum, { length }) => sum + length, 0) < FULL_BYTES;
  }
}
