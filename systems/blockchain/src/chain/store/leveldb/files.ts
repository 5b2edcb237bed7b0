/** The names of LevelDB's files. */
import { readdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import { codeOf } from "@coracle/base";
import { damagedFileError } from "../../errors.ts";

const numbered =
  (extension: string) =>
  (dir: string, number: number): string =>
    join(dir, `${String(number).padStart(6, "0")}.${extension}`);

export const logPath = numbered("log");
export const tablePath = numbered("ldb");

/** The oldest first. */
export const logNumbers = async (dir: string): Promise<number[]> =>
  (await readdir(dir))
    .filter((name) => /^\d+\.log$/.test(name))
    .map((name) => Number.parseInt(name, 10))
    .sort((a, b) => a - b);

/** For a file that must exist. Errors such as a lack of descriptors or of permission are no damage. */
export function rethrowAsDamage(path: string, error: unknown): never {
  if (codeOf(error) === "ENOENT") throw damagedFileError(path, "it is missing");
  throw codeOf(error) === "EIO" ? damagedFileError(path, "the disk can't read it") : error;
}

export const readRequired = (path: string): Promise<Buffer> =>
  readFile(path).catch((error: unknown) => rethrowAsDamage(path, error));
