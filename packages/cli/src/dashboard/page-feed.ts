/** Streams state changes and log lines to all open dashboard pages that show the same group of pods. */
import type { Writable } from "node:stream";
import type { FeedLine, Message } from "./protocol.ts";
import { type RowChanges, Rows } from "./rows.ts";

/** Changes are collected for this long. */
const BATCH_MS = 100;
/** How many lines a new page gets, and how many are sent at once. If there are more, the older ones are left out. */
const KEPT_LINES = 400;
/** A page that has not read this much is disconnected. It connects again and gets the newest state. */
const MAX_BACKLOG_BYTES = 4 << 20;

export class PageFeed {
  readonly #rows = new Rows();
  readonly #pages = new Set<Writable>();
  #lines: readonly FeedLine[] = [];
  #changes: Record<string, unknown> = {};
  #unsentLines: FeedLine[] = [];
  #nextLineId = 0;
  #timer: NodeJS.Timeout | undefined;

  /** Sends everything that is known to the page, and then all changes until the page is closed. */
  join(page: Writable): void {
    this.#pages.add(page);
    page.once("close", () => this.#pages.delete(page));
    page.write(lineOf({ rows: this.#rows.all(), lines: this.#lines }));
  }

  put(changes: RowChanges): void {
    const different = this.#rows.apply(changes);
    if (!different) return;
    Object.assign(this.#changes, different);
    this.#schedule();
  }

  publish(line: Omit<FeedLine, "id">): void {
    this.#unsentLines.push({ id: this.#nextLineId++, ...line });
    if (this.#unsentLines.length > 2 * KEPT_LINES) this.#unsentLines = this.#unsentLines.slice(-KEPT_LINES);
    this.#schedule();
  }

  stop(): void {
    clearTimeout(this.#timer);
    for (const page of this.#pages) page.end();
    // Lines may still come, and must not be written to pages that have ended.
    this.#pages.clear();
  }

  #schedule(): void {
    this.#timer ??= setTimeout(() => this.#send(), BATCH_MS);
  }

  #send(): void {
    this.#timer = undefined;
    const lines = this.#unsentLines.slice(-KEPT_LINES);
    const text = lineOf({ rows: this.#changes, lines });
    this.#lines = [...this.#lines, ...lines].slice(-KEPT_LINES);
    this.#changes = {};
    this.#unsentLines = [];
    for (const page of this.#pages)
      if (page.writableLength > MAX_BACKLOG_BYTES) page.destroy();
      else page.write(text);
  }
}

const lineOf = (message: Message): string => `${JSON.stringify(message)}\n`;
