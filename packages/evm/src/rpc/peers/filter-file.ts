/**
 * Keeps the filters on disk, for a node without peers and for the day when all nodes stop at once.
 *
 * @format mezo and mojave: `filters.json`
 * Nodes that share an address each keep this file in their data folder. It contains all those nodes' filters, and a
 * checksum. It is not backed up, and is ignored if damaged.
 * @since 0.5.0: the file, which older releases ignore.
 */
import { readFile } from "node:fs/promises";
import { messageOf } from "@coracle/base";
import { pause } from "@coracle/base/async";
import { replaceFile } from "@coracle/base/files";
import { checkedJson, parseCheckedJson } from "@coracle/base/integrity";
import { type FilterRecord, formatMessage, readMessage } from "./messages.ts";

/** A crash of all nodes may repeat the events of this much time, and lose the filters that were made in it. */
const SAVE_EVERY_MS = 1000;

export class FilterFile {
  readonly #path: string;
  readonly #warn: (message: string) => void;
  readonly #closed = new AbortController();
  #latest: (() => readonly FilterRecord[]) | undefined;
  #saving: Promise<void> | undefined;
  #hasFailed = false;

  constructor(path: string, warn: (message: string) => void) {
    this.#path = path;
    this.#warn = warn;
  }

  /** A damaged file counts as empty: the peers have the same filters. */
  async read(): Promise<readonly FilterRecord[]> {
    try {
      return readMessage(parseCheckedJson(await readFile(this.#path, "utf8"), this.#path)).filters ?? [];
    } catch (error) {
      const isMissing = (error as NodeJS.ErrnoException).code === "ENOENT";
      if (!isMissing) this.#warn(`the filters in ${this.#path} are ignored: ${messageOf(error)}`);
      return [];
    }
  }

  /** Writes soon what `records` returns then. */
  save(records: () => readonly FilterRecord[]): void {
    this.#latest = records;
    if (!this.#closed.signal.aborted) this.#saving ??= this.#saveChanges();
  }

  /** Writes what is left. */
  async close(): Promise<void> {
    this.#closed.abort();
    await this.#saving;
  }

  async #saveChanges(): Promise<void> {
    // The caller may be in the middle of its changes.
    await undefined;
    for (let records = this.#latest; records; records = this.#latest) {
      this.#latest = undefined;
      await this.#write(records());
      await pause(SAVE_EVERY_MS, this.#closed.signal);
    }
    this.#saving = undefined;
  }

  async #write(filters: readonly FilterRecord[]): Promise<void> {
    try {
      await replaceFile(this.#path, checkedJson(formatMessage({ filters })));
      this.#hasFailed = false;
    } catch (error) {
      if (!this.#hasFailed) this.#warn(`the filters can't be saved in ${this.#path}: ${messageOf(error)}`);
      this.#hasFailed = true;
    }
  }
}
