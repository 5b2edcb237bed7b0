/**
 * The source's side of a slot migration, until the target has stored everything ("sealed"): sends the batches of rows,
 * and decides when to stop writes to the slots ("freeze").
 */
import { isBusy, type Move, type OutgoingMove } from "./record.ts";
import type { Message, ShardStatus } from "./status.ts";

/** The rows of some slots, while clients go on writing (store/slots/copy.ts). */
export interface RowSource {
  /** The next batch. The target must store them all, in order. */
  next(isFrozen: boolean): Uint8Array;
  /** Whether all keys were walked, and few changes are left, or the backlog does not shrink. */
  readonly isCaughtUp: boolean;
  /** Whether the batches so far make up the present rows. */
  readonly isDrained: boolean;
  /** Whether so many changes wait that writers must wait too. */
  readonly isBehind: boolean;
  /** Whether it takes too much memory to track the changes of so many slots at once. */
  readonly isTooLarge: boolean;
  readonly keys: number;
  stop(): void;
}

export type SendDecision =
  | { readonly kind: "wait" | "freeze" }
  /** The slots change faster than a freeze can catch up with. */
  | { readonly kind: "overrun" }
  /** `isPersistent`: another attempt would probably end in the same way. */
  | { readonly kind: "abort"; readonly reason: string; readonly isPersistent: boolean };

interface Batch {
  readonly message: Message & { readonly type: "stage" };
  readonly rows: Uint8Array;
}

/** Lets the source read a batch while the target stores the previous one. */
export const MAX_PENDING_BATCHES = 2;
const WAIT: SendDecision = { kind: "wait" };
const RESEND_MS = 1000;
/** How long the target may take for a batch. */
const BATCH_TIMEOUT_MS = 15_000;
/** How long the target may take for all batches after the freeze, since writers wait meanwhile. */
export const MAX_FROZEN_MS = 2500;

export class MoveSender {
  readonly move: Move;
  readonly copy: RowSource;
  readonly #send: (message: Message, rows: Uint8Array) => void;
  /** The batches that the target is not known to have stored, the oldest first. */
  #unacked: readonly Batch[] = [];
  #sentBatches = 0;
  /** When the target last stored a batch, or got one while none was pending. */
  #progressAt = 0;
  #resendAt = 0;
  #frozen: { readonly at: number; readonly sentBatches: number } | undefined;

  constructor(move: Move, copy: RowSource, send: (message: Message, rows: Uint8Array) => void) {
    this.move = move;
    this.copy = copy;
    this.#send = send;
  }

  step(stage: OutgoingMove["stage"], target: ShardStatus | undefined, now: number): SendDecision {
    const { move } = this;
    const incoming = target?.record?.incoming;
    const storedBatches = incoming?.move.id === move.id ? incoming.batches : 0;
    const sentBatches = this.#sentBatches;
    const abort = (why: string, isPersistent = false): SendDecision => ({
      kind: "abort",
      reason: `shard ${move.to} ${why}`,
      isPersistent,
    });
    const refusal = target?.obstacle ?? target?.noRoom;
    if (refusal !== undefined) return abort(`takes no slots: ${refusal}`, target?.noRoom !== undefined);
    if (storedBatches < sentBatches - this.#unacked.length) return abort("has dropped the keys that it was sent");
    if (storedBatches === 0 && target?.record && isBusy(target.record)) return abort("was busy with another move");
    if (stage === "frozen") this.#frozen ??= { at: now, sentBatches };
    if (this.#frozen && now - this.#frozen.at > MAX_FROZEN_MS)
      // If the target kept storing batches during the freeze, the data is too much; otherwise the target is silent.
      return storedBatches > this.#frozen.sentBatches + 1 ? { kind: "overrun" } : abort("did not answer");
    if (this.#unacked.length === 0 || storedBatches > sentBatches - this.#unacked.length) {
      this.#unacked = this.#unacked.filter(({ message }) => message.batch >= storedBatches);
      [this.#progressAt, this.#resendAt] = [now, now + RESEND_MS];
    }
    if (now - this.#progressAt > BATCH_TIMEOUT_MS) return abort("did not answer");
    if (now >= this.#resendAt) this.#resend(now);
    return this.#sendBatches(stage === "frozen");
  }

  #sendBatches(isFrozen: boolean): SendDecision {
    while (this.#unacked.length < MAX_PENDING_BATCHES && !this.#unacked.at(-1)?.message.isLast) {
      // Writers should not have to wait for batches from before the freeze.
      if (!isFrozen && this.#sentBatches > 0 && this.copy.isCaughtUp)
        return this.#unacked.length > 0 ? WAIT : { kind: "freeze" };
      const rows = this.copy.next(isFrozen);
      const isLast = isFrozen && this.copy.isDrained;
      const message = { type: "stage", move: this.move, batch: this.#sentBatches++, isLast } as const;
      this.#unacked = [...this.#unacked, { message, rows }];
      this.#send(message, rows);
    }
    return WAIT;
  }

  #resend(now: number): void {
    this.#resendAt = now + RESEND_MS;
    for (const { message, rows } of this.#unacked) this.#send(message, rows);
  }
}
