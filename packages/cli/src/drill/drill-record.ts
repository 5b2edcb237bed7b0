/**
 * A JSON Lines file in which a running drill (a fault-injection run) reports its progress, so that the dashboard can
 * show it. Each line is an object with the keys that have changed (see `dashboard/protocol.ts`). The file of a system's
 * last drill is kept until the next one.
 */
import { appendFileSync, mkdirSync } from "node:fs";
import { dirname } from "node:path";
import { replaceFileSync } from "@coracle/base/files";
import { identityOf } from "@coracle/cluster/identity";
import type { DrillProgress } from "@coracle/drill";
import type { Counts, DrillFaultRow, DrillRow } from "../dashboard/protocol.ts";
import { type RowChanges, Rows } from "../dashboard/rows.ts";

const SLICES_PER_SECOND = 10;

export class DrillRecord {
  readonly #file: string;
  readonly #rows = new Rows();
  readonly #counts: Counts[] = [];
  #drill: DrillRow;
  #faultCount = 0;

  constructor(file: string, title: string) {
    this.#file = file;
    this.#drill = { title, startedAt: new Date().toISOString(), state: "running", text: "waiting until all is well" };
    ignoreErrors(() => {
      mkdirSync(dirname(file), { recursive: true, mode: 0o700 });
      // Replace the file, so that readers notice that this is another drill.
      replaceFileSync(file, [], { durable: false });
    });
    this.#write({ drill: this.#drill, process: identityOf(process.pid) });
  }

  log(text: string): void {
    this.#updateDrillRow({ text });
  }

  progress({ slices, faults }: DrillProgress): void {
    const seconds = new Set<number>();
    for (const { atMs, reads, writes, failures } of slices) {
      const n = Math.round((atMs * SLICES_PER_SECOND) / 1000);
      this.#counts[n] = [reads, writes, failures];
      seconds.add(Math.floor(n / SLICES_PER_SECOND));
    }
    const changes: Record<string, unknown> = {};
    for (const second of seconds)
      changes[`second/${second}`] = this.#counts.slice(second * SLICES_PER_SECOND, (second + 1) * SLICES_PER_SECOND);
    for (const [n, fault] of faults.entries()) changes[`mark/${n}`] = faultRowOf(fault);
    // A fault that could not be injected is no longer among them.
    for (let n = faults.length; n < this.#faultCount; n++) changes[`mark/${n}`] = null;
    this.#faultCount = faults.length;
    this.#write(changes);
  }

  /** `broken` are the violated guarantees. Undefined if there is no verdict, for the reason in `text`. */
  end(broken: readonly string[] | undefined, text: string): void {
    this.#updateDrillRow({ state: broken === undefined ? "ended" : broken.length === 0 ? "held" : "broken", text });
  }

  #updateDrillRow(change: Partial<DrillRow>): void {
    this.#drill = { ...this.#drill, ...change };
    this.#write({ drill: this.#drill });
  }

  #write(changes: RowChanges): void {
    const different = this.#rows.apply(changes);
    if (different) ignoreErrors(() => appendFileSync(this.#file, `${JSON.stringify(different)}\n`));
  }
}

function faultRowOf(fault: DrillProgress["faults"][number]): DrillFaultRow {
  const { fault: name, target, atMs, detectedMs, electedMs, firstWriteMs, newLeader, downtimeMs } = fault;
  return {
    fault: name,
    target,
    atMs: Math.round(atMs),
    downtimeMs: Math.round(downtimeMs),
    ...(detectedMs !== undefined && { detectedMs: Math.round(detectedMs) }),
    // Without an election, the first write after the fault says nothing.
    ...(electedMs !== undefined && { electedMs: Math.round(electedMs), newLeader }),
    ...(electedMs !== undefined && firstWriteMs !== undefined && { firstWriteMs: Math.round(firstWriteMs) }),
  };
}

/** If the file can't be written, nobody can watch the drill. That is no reason to end it. */
function ignoreErrors(write: () => void): void {
  try {
    write();
  } catch {}
}
