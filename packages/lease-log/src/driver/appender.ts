/** Encodes new log entries in blocks (entries.ts), writes them to disk, and reports when they are durable. */
import type { Core } from "../core/core.ts";
import type { EffectBatch, Input } from "../core/types.ts";
import { LeaseLogError } from "../errors.ts";
import { type Block, encodeBlock, sliceBlock } from "./entries.ts";
import type { Proposals } from "./proposals.ts";
import type { InputPayload } from "./stepper.ts";
import type { Storage } from "./storage.ts";

const EMPTY = new Uint8Array(0);

export interface AppenderHooks {
  durable(input: Input): void;
  fail(error: LeaseLogError): void;
}

export class Appender {
  readonly #core: Core;
  readonly #storage: Storage;
  readonly #proposals: Proposals;
  readonly #hooks: AppenderHooks;
  readonly #durableInput: Input;
  #isReporting = false;

  constructor(core: Core, storage: Storage, proposals: Proposals, hooks: AppenderHooks) {
    this.#core = core;
    this.#storage = storage;
    this.#proposals = proposals;
    this.#hooks = hooks;
    this.#durableInput = durableInputOf(storage);
  }

  append(append: NonNullable<EffectBatch["append"]>, payload: InputPayload): void {
    const block = this.#blockOf(append, payload);
    if (payload.proposals) this.#proposals.appended(block.first, payload.proposals);
    // A replica applies earlier entries next, and its disk should work meanwhile.
    this.#storage.append(block, { startsNow: payload.block !== undefined }).then(
      () => this.#reportDurable(),
      (cause: unknown) =>
        this.#hooks.fail(new LeaseLogError("failed", `the log can't be written: ${String(cause)}`, { cause })),
    );
  }

  #blockOf(
    { epoch, opens, skip, count }: NonNullable<EffectBatch["append"]>,
    { proposals, block }: InputPayload,
  ): Block {
    const { last } = this.#core;
    const first = last - count + 1;
    if (opens) return encodeBlock(first, epoch, [EMPTY]);
    if (!proposals)
      return sliceBlock({ first: first - skip, count: skip + count, bytes: block as Buffer }, first, last);
    const commands =
      proposals.length === 1 && proposals[0]
        ? proposals[0].commands
        : proposals.flatMap((proposal) => proposal.commands);
    return encodeBlock(first, epoch, commands);
  }

  /** Appends that shared a sync become durable together, so they are reported once. */
  #reportDurable(): void {
    if (this.#isReporting) return;
    this.#isReporting = true;
    queueMicrotask(() => {
      this.#isReporting = false;
      this.#hooks.durable(this.#durableInput);
    });
  }
}

/**
 * Reads the index when the core handles the input, not when the input is queued. A truncation may happen in between,
 * and entries written again after it are not durable yet.
 */
export const durableInputOf = (log: { readonly durableIndex: number }): Input => ({
  type: "durable",
  get index() {
    return log.durableIndex;
  },
});
