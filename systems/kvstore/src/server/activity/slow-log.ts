/** The slowest recent commands, as SLOWLOG shows them. Arguments that may contain passwords are hidden. */
import type { Args } from "../command.ts";
import { withoutSecrets } from "./secrets.ts";

const MAX_WORDS = 32;
const MAX_WORD_BYTES = 128;

export interface SlowCall {
  readonly id: number;
  readonly atSeconds: number;
  readonly micros: number;
  /** As Latin-1. Views of the client's request would keep all of it in memory. */
  readonly words: readonly string[];
  readonly address: string;
  readonly clientName: string;
}

export class SlowLog {
  /** The newest call comes last. */
  #calls: SlowCall[] = [];
  #lastId = -1;

  get length(): number {
    return this.#calls.length;
  }

  /** Adds a call and keeps the newest `limit`. On a slow disk every write comes here, so this must be cheap. */
  add(name: string, args: Args, micros: number, client: { address: string; name: string }, limit: number): void {
    this.#calls.push({
      id: ++this.#lastId,
      atSeconds: Math.floor(Date.now() / 1000),
      micros,
      words: truncateWords(name, withoutSecrets(name, args)),
      address: client.address,
      clientName: client.name,
    });
    this.trim(limit);
  }

  trim(limit: number): void {
    while (this.#calls.length > limit) this.#calls.shift();
  }

  /** The newest call comes first. */
  newest(count: number): readonly SlowCall[] {
    return this.#calls.slice(-count).reverse();
  }

  clear(): void {
    this.#calls = [];
  }
}

function truncateWords(name: string, args: Args): readonly string[] {
  const count = args.length < MAX_WORDS ? args.length : MAX_WORDS - 2;
  const words = [name];
  for (let i = 0; i < count; i++) {
    const arg = args[i] as Buffer;
    const start = arg.toString("latin1", 0, MAX_WORD_BYTES);
    words.push(arg.length > MAX_WORD_BYTES ? `${start}... (${arg.length - MAX_WORD_BYTES} more bytes)` : start);
  }
  if (count < args.length) words.push(`... (${args.length - count} more arguments)`);
  return words;
}
