/** Reads LMDB's data file with system calls, which fail with an error where a read of the map would raise a signal. */
import { close, closeSync, fstatSync, openSync, readSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { codeOf, DamageError, messageOf } from "../errors.ts";

export const dataFileIn = (dir: string): string => join(dir, "data.mdb");

/** The open data file of a folder. It stays the same file if another takes its name. */
export class DataFile {
  readonly #path: string;
  readonly #fd: number;

  constructor(dir: string) {
    this.#path = dataFileIn(dir);
    try {
      this.#fd = openSync(this.#path, "r");
    } catch (error) {
      throw codeOf(error) === "ENOENT" ? this.damaged("it is missing") : error;
    }
  }

  get sizeBytes(): number {
    return fstatSync(this.#fd).size;
  }

  /** Fills `target`, and returns it. */
  read(target: Buffer, position: number): Buffer {
    for (let filled = 0; filled < target.length;) {
      const count = readSync(this.#fd, target, filled, target.length - filled, position + filled);
      if (count === 0) throw this.truncated();
      filled += count;
    }
    return target;
  }

  damaged(problem: string): DamageError {
    return new DamageError({ file: this.#path, problem });
  }

  truncated(): DamageError {
    return this.damaged(`it ends after ${this.sizeBytes} bytes, and pages in use are missing`);
  }

  close(): void {
    closeSync(this.#fd);
  }

  /** For a file that may have been replaced: its last close waits while the kernel frees it. */
  closeInBackground(): Promise<void> {
    return promisify(close)(this.#fd);
  }
}

/** For an I/O error that has outlasted one check. A single one may be a brief outage that all members share. */
export const unreadable = (dir: string, cause: unknown): DamageError =>
  new DamageError({ file: dataFileIn(dir), problem: "the disk can't read it" }, { cause });

/** MDB_BAD_TXN and MDB_PROBLEM are not among these, because they also follow a write to a full disk. */
const DAMAGE_CODES = /^MDB_(PAGE_NOTFOUND|CORRUPTED|INVALID|CURSOR_FULL|PAGE_FULL|INCOMPATIBLE|ENV_ENCRYPTION)\b/;

/** A DamageError for an error of LMDB that only a damaged file causes. Any other error is returned as it is. */
export function asLmdbDamage(error: unknown, dir: string): unknown {
  const [code] = DAMAGE_CODES.exec(messageOf(error)) ?? [];
  return code ? new DamageError({ file: dataFileIn(dir), problem: `LMDB reports ${code}` }, { cause: error }) : error;
}
