/**
 * Reads and writes files with keys or settings. A file is written completely or not at all, and is durable when the
 * promise resolves.
 */
import { randomBytes } from "node:crypto";
import { type FileHandle, mkdir, open, readFile, realpath, stat } from "node:fs/promises";
import { dirname } from "node:path";
import { replaceFile as replaceDurably } from "@coracle/base/files";
import { decodeText, parseJson } from "@coracle/base/text";
import { codeOf, MezoError, messageOf } from "./errors.ts";

/** The largest files that are read here are the genesis files of large chains, with tens of MB. */
const MAX_BYTES = 256 * 1024 * 1024;

/** Creates a file. If it already exists, leaves it unchanged and rejects with MezoError `exists`. */
export const createFile = (path: string, text: string): Promise<void> => write(path, text, false);

/** Creates or replaces a file. Keeps the permissions of an existing one, and follows a symbolic link. */
export async function replaceFile(path: string, text: string): Promise<void> {
  const target = await realpath(path).catch(() => path);
  const mode = await stat(target).then(
    (found) => found.mode & 0o777,
    () => undefined,
  );
  await write(target, text, true, mode);
}

async function write(path: string, text: string, overwrite: boolean, mode?: number): Promise<void> {
  await mkdir(dirname(path), { recursive: true });
  // Use a new name each time, because a killed process may have left its file behind.
  const draft = `${path}.${randomBytes(6).toString("hex")}.new`;
  const fill = async (file: FileHandle): Promise<void> => {
    if (mode !== undefined) await file.chmod(mode);
    await file.writeFile(text);
  };
  try {
    await replaceDurably(path, fill, { draft, overwrite, mode: 0o666 });
  } catch (error) {
    if (codeOf(error) === "EEXIST") throw new MezoError("exists", `${path} already exists and was not changed`);
    throw new MezoError("invalid", `${path} can't be written (${codeOf(error)})`, { cause: error });
  }
}

/** Rejects with MezoError `missing` if the file does not exist. `hint` should tell how to create it. */
export async function readText(path: string, hint = ""): Promise<string> {
  try {
    await using file = await open(path);
    const { size } = await file.stat();
    if (size > MAX_BYTES)
      throw new MezoError("invalid", `${path} has ${size} bytes; the largest that is read has ${MAX_BYTES}`);
    return decodeText(await readFile(file));
  } catch (error) {
    if (error instanceof MezoError) throw error;
    if (codeOf(error) === "ENOENT") throw new MezoError("missing", `${path} does not exist${hint && `: ${hint}`}`);
    throw new MezoError("invalid", `${path} can't be read (${codeOf(error)})`, { cause: error });
  }
}

/**
 * Rejects with MezoError `invalid` if the content is not JSON. The message never contains any of the content, which may
 * be a key.
 */
export async function readJson(path: string, hint?: string): Promise<unknown> {
  const text = await readText(path, hint);
  try {
    return parseJson(text);
  } catch (error) {
    throw new MezoError("invalid", `${path}: ${messageOf(error)}`);
  }
}

export const jsonText = (value: unknown): string => `${JSON.stringify(value, undefined, 2)}\n`;
