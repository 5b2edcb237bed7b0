/** Tails the progress file of a system's newest drill (fault-injection run), started here or in a terminal. */
import { open, stat } from "node:fs/promises";
import { isAlive, type ProcessIdentity } from "@coracle/cluster/identity";
import type { DrillRow } from "./protocol.ts";
import type { RowChanges } from "./rows.ts";

const POLL_MS = 250;
const CHUNK_BYTES = 1 << 20;

export class DrillRecordWatcher {
  readonly #file: string;
  readonly #changed: (rows: RowChanges) => void;
  readonly #keys = new Set<string>();
  #inode = 0;
  #offset = 0;
  #drill: DrillRow | undefined;
  #process: ProcessIdentity | undefined;
  #timer: NodeJS.Timeout | undefined;
  #isReading = false;

  constructor(file: string, changed: (rows: RowChanges) => void) {
    this.#file = file;
    this.#changed = changed;
  }

  start(): void {
    // -1 forces a full read: while stopped, the file may have been replaced twice and got its old inode back.
    this.#inode = -1;
    this.#timer ??= setInterval(() => void this.#check(), POLL_MS);
  }

  stop(): void {
    clearInterval(this.#timer);
    this.#timer = undefined;
  }

  async #check(): Promise<void> {
    if (this.#isReading) return;
    this.#isReading = true;
    // A file that can't be read now may be readable the next time.
    await this.read().catch(() => undefined);
    this.#isReading = false;
  }

  /** Passes on what is new in the file. */
  async read(): Promise<void> {
    const { ino, size } = await stat(this.#file).catch(() => ({ ino: 0, size: 0 }));
    const changes: Record<string, unknown> = ino === this.#inode ? {} : this.#reset(ino);
    while (this.#offset < size) {
      const text = await this.#readLines();
      if (text === "") break;
      for (const line of text.split("\n").filter(Boolean)) Object.assign(changes, JSON.parse(line));
    }
    this.#publish(changes);
  }

  /** A new drill has replaced the file. Returns changes that delete all keys of the previous one. */
  #reset(inode: number): Record<string, unknown> {
    const gone = Object.fromEntries([...this.#keys].map((key) => [key, null]));
    this.#keys.clear();
    this.#inode = inode;
    this.#offset = 0;
    this.#drill = undefined;
    return gone;
  }

  /** The next complete lines. */
  async #readLines(): Promise<string> {
    const file = await open(this.#file);
    try {
      const { bytesRead, buffer } = await file.read(Buffer.alloc(CHUNK_BYTES), 0, CHUNK_BYTES, this.#offset);
      const end = buffer.subarray(0, bytesRead).lastIndexOf(0x0a) + 1;
      this.#offset += end;
      return buffer.toString("utf8", 0, end);
    } finally {
      await file.close();
    }
  }

  #publish({ process, ...rows }: Record<string, unknown>): void {
    if (process) this.#process = process as ProcessIdentity;
    if (rows.drill) this.#drill = rows.drill as DrillRow;
    // A drill that was killed can't say so itself.
    if (this.#drill?.state === "running" && this.#process && !isAlive(this.#process)) {
      this.#drill = { ...this.#drill, state: "ended", text: "The drill was ended before it had a verdict." };
      rows.drill = this.#drill;
    }
    for (const key of Object.keys(rows)) this.#keys.add(key);
    if (Object.keys(rows).length > 0) this.#changed(rows);
  }
}
