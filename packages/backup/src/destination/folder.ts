/** A folder as a destination. It is never created here: a volume that is not mounted must not look like an empty one. */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { setMaxListeners } from "node:events";
import { createReadStream } from "node:fs";
import { mkdir, readdir, rm, rmdir, stat, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { codeOf, isNoSpace, messageOf } from "@coracle/base";
import { createSerialQueue } from "@coracle/base/async";
import { renameDurably, syncPath } from "@coracle/base/files";
import { BackupError } from "../errors.ts";
import type { Chunks, Destination, ListOptions, StoredObject } from "./types.ts";
import type { FolderAddress } from "./url.ts";
import { WatchedContent } from "./watched-content.ts";

/** Objects are written here, and then moved. */
const DRAFTS = ".drafts";
/** A draft that has not grown for so long was left by a crash. */
const ABANDONED_MS = 3_600_000;

export class FolderDestination implements Destination {
  readonly kind = "folder";
  readonly url: string;
  readonly #root: string;
  /** Keeps `delete` from removing an empty folder that `put` has just made. */
  readonly #inTurn = createSerialQueue();

  constructor({ url, path }: FolderAddress) {
    this.url = url;
    this.#root = path;
  }

  async put(key: string, content: Uint8Array | Chunks, signal?: AbortSignal): Promise<void> {
    const path = this.#pathOf(key);
    const draft = join(this.#root, DRAFTS, randomUUID());
    const watched = new WatchedContent(content);
    try {
      await this.#makeFolder(DRAFTS);
      await this.#removeAbandonedDrafts();
      await writeFile(draft, watched, { flag: "wx", mode: 0o600, flush: true, signal });
      await this.#inTurn(async () => {
        await this.#makeFolder(dirname(key));
        await renameDurably(draft, path);
      });
    } catch (error) {
      await rm(draft, { force: true }).catch(() => {});
      signal?.throwIfAborted();
      watched.throwIfFailed();
      throw await this.#explain(error, key);
    }
  }

  async *get(key: string, signal?: AbortSignal): Chunks {
    const path = this.#pathOf(key);
    if (signal) setMaxListeners(0, signal); // Parallel downloads share it.
    try {
      yield* createReadStream(path, { highWaterMark: 256 << 10, signal });
    } catch (error) {
      signal?.throwIfAborted();
      throw await this.#explain(error, key);
    }
  }

  async *list(folder: string, { after = "", signal }: ListOptions = {}): AsyncIterable<StoredObject> {
    for (const name of await this.#namesIn(folder)) {
      signal?.throwIfAborted();
      const key = folder + name;
      if (name.endsWith("/")) {
        if (key > after || after.startsWith(key)) yield* this.list(key, { after, signal });
      } else if (key > after) {
        const found = await this.#unlessMissing(key, (path) => stat(path));
        if (found) yield { key, sizeBytes: found.size };
      }
    }
  }

  async folders(folder: string): Promise<readonly string[]> {
    const names = await this.#namesIn(folder);
    return names.flatMap((name) => (name.endsWith("/") ? [name.slice(0, -1)] : [])).sort();
  }

  async delete(keys: readonly string[], signal?: AbortSignal): Promise<void> {
    for (const key of keys) {
      signal?.throwIfAborted();
      await this.#unlessMissing(key, rm);
    }
    for (const folder of new Set(keys.map((key) => dirname(key))))
      await this.#inTurn(() => this.#removeIfEmpty(folder));
  }

  [Symbol.dispose](): void {}

  #pathOf(key: string): string {
    assert(!key.split("/").includes(".."), "a key stays inside its destination");
    return join(this.#root, key);
  }

  /** Folders end with a slash, so that the names sort as keys do. */
  async #namesIn(folder: string): Promise<string[]> {
    const entries = await this.#unlessMissing(folder, (path) => readdir(path, { withFileTypes: true }));
    return (entries ?? [])
      .filter(({ name }) => !name.startsWith(".") && name !== "lost+found")
      .map((entry) => (entry.isDirectory() ? `${entry.name}/` : entry.name))
      .sort();
  }

  async #makeFolder(folder: string): Promise<void> {
    let path = this.#root;
    for (const name of folder.split("/").filter((name) => name !== ".")) {
      path = join(path, name);
      try {
        await mkdir(path, { mode: 0o700 });
        await syncPath(dirname(path));
      } catch (error) {
        if (codeOf(error) !== "EEXIST") throw error;
      }
    }
  }

  async #removeIfEmpty(folder: string): Promise<void> {
    try {
      for (let each = folder; each !== "."; each = dirname(each)) await rmdir(this.#pathOf(each));
    } catch {
      // It has other objects.
    }
  }

  async #removeAbandonedDrafts(): Promise<void> {
    for (const name of await readdir(join(this.#root, DRAFTS))) {
      const found = await this.#unlessMissing(`${DRAFTS}/${name}`, (path) => stat(path));
      if (found && Date.now() - found.mtimeMs > ABANDONED_MS) await rm(join(this.#root, DRAFTS, name), { force: true });
    }
  }

  #unlessMissing<T>(key: string, call: (path: string) => Promise<T>): Promise<T | undefined> {
    return call(this.#pathOf(key)).catch(async (cause: unknown) => {
      const error = await this.#explain(cause, key);
      if (error.code !== "missing") throw error;
      return undefined;
    });
  }

  async #explain(cause: unknown, key: string): Promise<BackupError> {
    const code = codeOf(cause) ?? "";
    const folder = `The folder ${this.#root}`;
    if (isNoSpace(cause)) return new BackupError("full", `${folder} has no free space.`, { cause });
    if (["EACCES", "EPERM", "EROFS"].includes(code))
      return new BackupError("denied", `${folder} refuses user ${process.getuid?.()}: ${messageOf(cause)}`, { cause });
    if (code !== "ENOENT") return new BackupError("unavailable", `${folder} failed: ${messageOf(cause)}`, { cause });
    return (await stat(this.#root).catch(() => undefined))
      ? new BackupError("missing", `${key} is missing from ${this.url}.`, { cause })
      : new BackupError("unavailable", `${folder} does not exist. Create or mount it.`, { cause });
  }
}
