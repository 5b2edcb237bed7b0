/** Checks the fee engine's two promises, from the model of Bitcoin alone. */
import type { Sent } from "../../bridge/sim/bitcoin.ts";

const MAX_BLOCKS = 12;
const MAX_FACTOR = 2;

export class Referee {
  readonly problems: string[] = [];
  /** How often things have happened. A run without them has shown nothing. */
  readonly counts: Record<string, number> = {};
  /** The longest wait in blocks, and the highest multiple of the market's rate that was paid. */
  readonly worst = { blocks: 0, factor: 0 };
  readonly #bids = new Map<Sent, { kind: string; factor: number }>();
  #missed = new Map<string, number>();

  count(what: string, times = 1): void {
    this.counts[what] = (this.counts[what] ?? 0) + times;
  }

  /** Fees are whole satoshis, for each payment. At a tenth of a satoshi per byte, that rounding shows. */
  noteBid(sent: Sent, kind: string, rate: number, marketRate: number): void {
    if (this.#bids.has(sent)) return;
    this.#bids.set(sent, { kind, factor: (rate - sent.outputs.length / sent.size) / marketRate });
  }

  /** `waiting` names what was due before this block, with enough funds and within its limit. */
  noteBlock(height: number, transactions: readonly Sent[], waiting: readonly string[]): void {
    for (const { kind, factor } of transactions.flatMap((sent) => this.#bids.get(sent) ?? [])) {
      this.count(kind);
      this.worst.factor = Math.max(this.worst.factor, factor);
      if (factor > MAX_FACTOR) this.problems.push(`block ${height}: a ${kind} pays ${factor} times the market's rate`);
    }
    this.#missed = new Map(waiting.map((name) => [name, (this.#missed.get(name) ?? 0) + 1]));
    for (const [name, blocks] of this.#missed) {
      this.worst.blocks = Math.max(this.worst.blocks, blocks);
      if (blocks === MAX_BLOCKS + 1) this.problems.push(`block ${height}: ${name} has missed ${MAX_BLOCKS} blocks`);
    }
  }

  restartClocks(): void {
    this.#missed.clear();
  }
}
