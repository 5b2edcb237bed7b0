/** The state machine: registers and counters. Sessions make retries safe (Ongaro's dissertation, section 6.3). */
import { hasBug } from "./bugs.ts";

export interface Command {
  readonly op: "get" | "set" | "add";
  readonly key: string;
  readonly value: string;
  /** The process that took the request, its number there, and the lowest number that it still waits for. */
  readonly session: string;
  readonly serial: number;
  readonly oldest: number;
}

interface Session {
  readonly oldest: number;
  readonly results: readonly (readonly [serial: number, result: string])[];
}

export interface Image {
  readonly values: readonly (readonly [string, string])[];
  readonly sessions: readonly (readonly [string, Session])[];
}

export class State {
  readonly #values: Map<string, string>;
  readonly #sessions: Map<string, Session>;
  readonly #changed = new Set<string>();

  constructor({ values, sessions }: Image) {
    this.#values = new Map(values);
    this.#sessions = new Map(sessions);
  }

  get(key: string): string | null {
    return this.#values.get(key) ?? null;
  }

  resultOf({ op, key, value }: Command): string {
    return op === "add" ? String(Number(this.get(key)) + 1) : value;
  }

  apply(command: Command): string | undefined {
    const session = this.#sessions.get(command.session) ?? { oldest: 0, results: [] };
    const known = session.results.find(([serial]) => serial === command.serial);
    if ((known || command.serial < session.oldest) && !hasBug("retry-twice")) return known?.[1];
    const result = this.resultOf(command);
    this.#values.set(command.key, result);
    this.#changed.add(command.key);
    const oldest = Math.max(session.oldest, command.oldest);
    const results = session.results.filter(([serial]) => serial >= oldest);
    this.#sessions.set(command.session, { oldest, results: [...results, [command.serial, result]] });
    return result;
  }

  takeImage(): Image {
    const values = [...this.#values].filter(([key]) => !hasBug("partial-snapshot") || this.#changed.has(key));
    this.#changed.clear();
    return { values, sessions: [...this.#sessions] };
  }
}
