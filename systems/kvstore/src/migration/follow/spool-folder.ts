/**
 * @format kvstore: The folder of `kvstore migrate follow`
 * Each source primary has a subfolder `spool-STREAM`. There, `dump` is the RDB dump, in blocks with checksums. Each
 * record in `log/` is a line of JSON, followed by bytes of the replication stream.
 * @since 0.2.0: older releases have no such command.
 */
import { existsSync } from "node:fs";
import { mkdir, readdir, rm } from "node:fs/promises";
import { join } from "node:path";
import { lockFolder, openWal, type Wal, WalError } from "@coracle/wal";
import { KvStoreError } from "../../errors.ts";
import { isDamagedLog } from "./failures.ts";
import type { SpoolFiles } from "./spool.ts";
import { readDump, saveDump } from "./spool-dump.ts";

const MAX_SEGMENT_BYTES = 16 * 1024 * 1024;
/** Nothing else in the folder is ever removed. */
const SPOOL_NAME = /^spool-slots-[\da-f-]+$/;

export class SpoolFolder implements AsyncDisposable {
  readonly #dir: string;
  readonly #maxBytes: number;
  readonly #unlock: () => Promise<void>;
  readonly #logs: Wal[] = [];

  private constructor(dir: string, maxBytes: number, unlock: () => Promise<void>) {
    this.#dir = dir;
    this.#maxBytes = maxBytes;
    this.#unlock = unlock;
  }

  /** The logs share `maxBytes` evenly. Rejects with `locked` if another follower uses the folder. */
  static async lock(dir: string, maxBytes: number): Promise<SpoolFolder> {
    await mkdir(dir, { recursive: true, mode: 0o700 });
    const unlock = await lockFolder(dir).catch((cause: unknown) => {
      throw cause instanceof WalError ? new KvStoreError("locked", cause.message, { cause }) : cause;
    });
    return new SpoolFolder(dir, maxBytes, unlock);
  }

  /** Closes the files of the last call, and removes those of other streams. A damaged spool is emptied. */
  async open(streams: readonly string[], onDamage: (dir: string) => void): Promise<readonly SpoolFiles[]> {
    const names = streams.map((stream) => `spool-${stream}`);
    await this.removeAllBut(names);
    const spools: SpoolFiles[] = [];
    for (const name of names)
      spools.push(await this.#openOne(join(this.#dir, name), this.#maxBytes / names.length, onDamage));
    return spools;
  }

  async removeAllBut(names: readonly string[]): Promise<void> {
    await this.#closeLogs();
    for (const name of await readdir(this.#dir))
      if (SPOOL_NAME.test(name) && !names.includes(name)) await rm(join(this.#dir, name), { recursive: true });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#closeLogs().finally(this.#unlock);
  }

  async #closeLogs(): Promise<void> {
    for (const log of this.#logs.splice(0)) await log.close();
  }

  async #openOne(dir: string, maxBytes: number, onDamage: (dir: string) => void): Promise<SpoolFiles> {
    const options = { dir: join(dir, "log"), segmentBytes: Math.min(MAX_SEGMENT_BYTES, Math.ceil(maxBytes / 4)) };
    const log = await openWal(options).catch(async (error: unknown) => {
      if (!isDamagedLog(error)) throw error;
      // A damaged spool is no worse than a lost one.
      await rm(dir, { recursive: true });
      onDamage(dir);
      return openWal(options);
    });
    // A full disk should stop the follower by name, and not stall it.
    log.stopRetrying();
    this.#logs.push(log);
    const dump = join(dir, "dump");
    return {
      log,
      maxBytes,
      hasDump: async () => existsSync(dump),
      saveDump: (chunks) => saveDump(dump, chunks),
      readDump: () => readDump(dump),
      removeDump: () => rm(dump, { force: true }),
    };
  }
}
