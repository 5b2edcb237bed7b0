/** Collects the logs of `eth_simulateV1`, optionally with ether transfers as logs (ERC-7528). */
import { fromHex } from "../../bytes/hex.ts";
import { padStart, toWord } from "../../bytes/integers.ts";
import type { FrameEnd, FrameStart, Step, Tracer } from "../../execute/tracer.ts";
import type { Log } from "../../types.ts";
import { logOf } from "../trace/call-tracer.ts";
import { logOpcodes } from "../trace/opcodes.ts";

/** The address that stands for ether (ERC-7528), and the topic of ERC-20's `Transfer`. */
const ether = fromHex("0xeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeee");
const transferTopic = fromHex("0xddf252ad1be2c89b69c2b068fc378daa952ba7f163c4a11628f55a4df523b3ef");

export interface IndexedLog {
  readonly log: Log;
  readonly index: number;
}

/**
 * Collects the logs of the calls in a simulated block. With `withTransfers`, each transfer of ether adds a log like
 * that of a token.
 */
export class SimulatedLogs implements Tracer {
  readonly opcodes = logOpcodes;
  readonly #withTransfers: boolean;
  /** A list for each open call. If a call fails, its logs are discarded. */
  #open: IndexedLog[][] = [];
  #closed: IndexedLog[] = [];
  /** Also counts the logs of failed calls, as geth does. */
  #count = 0;

  constructor(withTransfers: boolean) {
    this.#withTransfers = withTransfers;
  }

  enter({ kind, from, to, value }: FrameStart): void {
    this.#open.push([]);
    if (!this.#withTransfers || value === 0n || kind === "DELEGATECALL" || kind === "CALLCODE") return;
    this.#add({ address: ether, topics: [transferTopic, padStart(from, 32), padStart(to, 32)], data: toWord(value) });
  }

  exit({ error }: FrameEnd): void {
    const logs = this.#open.pop() ?? [];
    const kept = this.#open.at(-1) ?? this.#closed;
    if (error === undefined) for (const log of logs) kept.push(log);
  }

  step(step: Step): void {
    const log = logOf(step);
    if (log) this.#add(log);
  }

  /** Returns the logs since the last call of this method. */
  take(): readonly IndexedLog[] {
    const logs = this.#closed;
    this.#closed = [];
    this.#open = [];
    return logs;
  }

  #add(log: Log): void {
    this.#open.at(-1)?.push({ log, index: this.#count++ });
  }
}
