/**
 * Makes the syncs that LevelDB leaves out, and records how far its logs are durable.
 *
 * A synced write of LevelDB syncs only the newest log. A full log is closed without a sync, and the name of a new one
 * is not synced either. So a power cut could keep a synced write and lose earlier ones, or lose the new log as a whole.
 *
 * The record tells a torn write, which was never acknowledged, from a lost one. It is written after the sync, and is
 * itself synced only when it names a new log. So it may lag within a log, but never claims too much.
 */

import { constants, statSync, writeSync } from "node:fs";
import { type FileHandle, open, readFile } from "node:fs/promises";
import { join } from "node:path";
import { codeOf, isNoSpace, messageOf } from "@coracle/base";
import { syncPath } from "@coracle/base/files";
import { damageIn } from "@coracle/base/integrity";
import { BlockchainError } from "../../../errors.ts";
import { damagedFileError } from "../../errors.ts";
import { crc32c } from "./crc32c.ts";
import { logNumbers, logPath } from "./files.ts";

const FILE = "durable-end";
const NUMBER_BYTES = 6;
const CHECKSUM_AT = 2 * NUMBER_BYTES;
const RECORD_BYTES = CHECKSUM_AT + 4;

export interface LogPosition {
  readonly log: number;
  readonly offset: number;
}

/** Undefined if an earlier version wrote the database, or if the record is itself damaged. */
export async function readDurableEnd(dir: string): Promise<LogPosition | undefined> {
  const bytes = await readFile(join(dir, FILE)).catch(ignoreMissing);
  if (bytes?.length !== RECORD_BYTES) return undefined;
  const position = { log: bytes.readUIntLE(0, NUMBER_BYTES), offset: bytes.readUIntLE(NUMBER_BYTES, NUMBER_BYTES) };
  return encode(position).equals(bytes) ? position : undefined;
}

function encode({ log, offset }: LogPosition): Buffer {
  const bytes = Buffer.alloc(RECORD_BYTES);
  bytes.writeUIntLE(offset, bytes.writeUIntLE(log, 0, NUMBER_BYTES), NUMBER_BYTES);
  bytes.writeInt32LE(crc32c(bytes.subarray(0, CHECKSUM_AT)), CHECKSUM_AT);
  return bytes;
}

export class DurableEnd {
  readonly #dir: string;
  readonly #file: FileHandle;
  #position: LogPosition = { log: 0, offset: 0 };

  private constructor(dir: string, file: FileHandle) {
    this.#dir = dir;
    this.#file = file;
  }

  static async open(dir: string): Promise<DurableEnd> {
    return new DurableEnd(dir, await open(join(dir, FILE), constants.O_RDWR | constants.O_CREAT));
  }

  get position(): LogPosition {
    return this.#position;
  }

  /** Resolves once a synced write of LevelDB and all writes before it are durable. No other may run meanwhile. */
  async cover(syncedWrite: () => Promise<void>): Promise<void> {
    const before = sizeOf(logPath(this.#dir, this.#position.log));
    await syncedWrite();
    await this.#advance(before).catch((cause: unknown) => {
      if (damageIn(cause)) throw cause;
      // Never `disk-full`: the chain would try the write again, which LevelDB has already applied.
      throw new BlockchainError("database", `${this.#dir} could not be synced: ${messageOf(cause)}`, { cause });
    });
  }

  async #advance(before: number): Promise<void> {
    const { log } = this.#position;
    const path = logPath(this.#dir, log);
    const offset = sizeOf(path);
    const isInNewLog = offset <= before;
    if (isInNewLog) return this.syncAllLogs();
    // There, only F_FULLFSYNC empties the drive's cache. Node.js uses it, and LevelDB does not.
    if (process.platform === "darwin") await syncPath(path).catch(ignoreMissing);
    try {
      this.#record({ log, offset });
    } catch (error) {
      // File systems that copy on write need room even for this.
      if (!isNoSpace(error)) throw error;
    }
  }

  async syncAllLogs(): Promise<void> {
    const logs = (await logNumbers(this.#dir).catch(ignoreMissing)) ?? [];
    const log = logs.at(-1);
    // LevelDB goes on writing to a deleted log, which no later process can read.
    if (log === undefined) throw damagedFileError(logPath(this.#dir, this.#position.log), "the file is missing");
    // LevelDB deletes a log only when a durable table has its content.
    for (const each of logs) await syncPath(logPath(this.#dir, each)).catch(ignoreMissing);
    await syncPath(this.#dir);
    this.#record({ log, offset: sizeOf(logPath(this.#dir, log)) });
    await this.#file.datasync();
  }

  close(): Promise<void> {
    return this.#file.close();
  }

  #record(position: LogPosition): void {
    writeSync(this.#file.fd, encode(position), 0, RECORD_BYTES, 0);
    this.#position = position;
  }
}

const sizeOf = (path: string): number => statSync(path, { throwIfNoEntry: false })?.size ?? 0;

function ignoreMissing(error: unknown): undefined {
  if (codeOf(error) !== "ENOENT") throw error;
}
