/** The folder of a standby's member: one record, and a numbered folder for each copy. */
import { mkdir, readdir, readFile, rm } from "node:fs/promises";
import { dirname, join } from "node:path";
import { codeOf } from "@coracle/base";
import { replaceFile, syncPath } from "@coracle/base/files";
import { checkedJson, damageIn, parseCheckedJson } from "@coracle/base/integrity";
import type { CopyOrigin, CopyRecord, Seal } from "./standby-protocol.ts";

const RECORD_FILE = "standby.json";

export interface StandbyRecord {
  /** How many copies were begun. */
  readonly count: number;
  readonly copy?: CopyRecord | undefined;
  /** It is in the folder `count`, and is not whole yet. */
  readonly next?: CopyOrigin | undefined;
  readonly token?: string | undefined;
  readonly seal?: Seal | undefined;
}

export interface StandbyDisk {
  /** Undefined if there is none, or it is damaged. */
  read(): Promise<StandbyRecord | undefined>;
  /** Makes the folder of its next copy, and deletes those that it does not name. */
  write(record: StandbyRecord): Promise<void>;
  remove(): Promise<void>;
  dirOf(copy: number): string;
}

export const remove = (path: string): Promise<void> => rm(path, { recursive: true, force: true });

export function standbyDiskIn(dir: string): StandbyDisk {
  const file = join(dir, RECORD_FILE);
  const dirOf = (copy: number): string => join(dir, String(copy));
  return {
    dirOf,
    async read() {
      try {
        return parseCheckedJson(await readFile(file, "utf8"), file) as unknown as StandbyRecord;
      } catch (error) {
        if (codeOf(error) === "ENOENT" || damageIn(error)) return undefined;
        throw error;
      }
    },
    async write(record) {
      const { count, copy, next } = record;
      if (await mkdir(next ? dirOf(count) : dir, { recursive: true, mode: 0o700 })) await syncPath(dirname(dir));
      await replaceFile(file, checkedJson(record));
      const kept = [RECORD_FILE, String(copy?.number), String(next && count)];
      for (const name of await readdir(dir)) if (!kept.includes(name)) await remove(join(dir, name));
    },
    async remove() {
      // The record goes first, so that it never vouches for half a copy.
      await remove(file);
      await remove(dir);
    },
  };
}
