/** All that a run observes. It is written as it happens, one line each, so a run can be judged however it ends. */
import { appendFileSync, readFileSync, writeFileSync } from "node:fs";
import type { Resource } from "./resources.ts";
import type { Measurement } from "./scaling.ts";

export interface Moment {
  readonly seconds: number;
  /** The greatest height so far; 0 for a store. */
  readonly height: number;
}

export interface Reading {
  readonly resource: Resource;
  /** A pod, or for files its PVC. */
  readonly member: string;
  readonly process: string;
  readonly value: number;
  /** What the manifests allow. */
  readonly limit?: number | undefined;
}

type Event =
  | ({ readonly type: "sample" } & Reading)
  | { readonly type: "operation"; readonly name: string; readonly wasInterrupted: boolean; readonly took: number }
  | ({ readonly type: "measurement" } & Measurement)
  | { readonly type: "failure"; readonly text: string }
  | { readonly type: "cost"; readonly cpuSeconds: number }
  | { readonly type: "end" };

export type Entry = Moment & Event;

export const ofType = <T extends Entry["type"]>(entries: readonly Entry[], type: T) =>
  entries.filter((entry): entry is Extract<Entry, { type: T }> => entry.type === type);

export class Journal {
  readonly entries: Entry[] = [];
  height = 0;
  readonly #file: string;
  readonly #startedAt = performance.now();

  constructor(file: string) {
    this.#file = file;
    writeFileSync(file, "");
  }

  get seconds(): number {
    return Math.round(performance.now() - this.#startedAt) / 1000;
  }

  add(event: Event): void {
    const entry = { seconds: this.seconds, height: this.height, ...event };
    this.entries.push(entry);
    appendFileSync(this.#file, `${JSON.stringify(entry)}\n`);
    if (["operation", "measurement", "failure"].includes(event.type)) console.error(JSON.stringify(entry));
  }
}

/** Leaves out a last line that is incomplete. */
export const readJournal = (file: string): Entry[] =>
  readFileSync(file, "utf8")
    .split("\n")
    .slice(0, -1)
    .map((line) => JSON.parse(line));
