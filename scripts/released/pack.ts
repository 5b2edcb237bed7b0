/**
 * A sample as one small file. It is compressed with Brotli, and holds a line of JSON with the content and the list of
 * files, and then the bytes of those files. Unlike gzip, Brotli finds what a store and its backups have in common.
 */
import { lstat, mkdir, readdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { brotliCompressSync, brotliDecompressSync, constants } from "node:zlib";
import type { Content } from "./sample.ts";

export interface StoredFile {
  readonly path: string;
  readonly mode: number;
  /** Undefined for a folder. */
  readonly bytes?: Buffer;
}

export interface Pack {
  /** The commit of the programs that have written the files, and read the content from them. */
  readonly commit: string;
  readonly content: Content;
  readonly files: readonly StoredFile[];
}

interface Head extends Omit<Pack, "files"> {
  readonly files: readonly { readonly path: string; readonly mode: number; readonly sizeBytes?: number }[];
}

export function encodePack({ files, ...rest }: Pack): Buffer {
  const head: Head = { ...rest, files: files.map(({ bytes, ...file }) => ({ ...file, sizeBytes: bytes?.length })) };
  const parts = [Buffer.from(`${JSON.stringify(head)}\n`), ...files.flatMap(({ bytes }) => bytes ?? [])];
  const params = { [constants.BROTLI_PARAM_QUALITY]: 9, [constants.BROTLI_PARAM_LGWIN]: 24 };
  return brotliCompressSync(Buffer.concat(parts), { params });
}

export function decodePack(packed: Buffer): Pack {
  const all = brotliDecompressSync(packed);
  let offset = all.indexOf("\n") + 1;
  const head: Head = JSON.parse(all.toString("utf8", 0, offset));
  const files = head.files.map(({ sizeBytes, ...file }) => {
    if (sizeBytes === undefined) return file;
    offset += sizeBytes;
    return { ...file, bytes: all.subarray(offset - sizeBytes, offset) };
  });
  return { ...head, files };
}

/** The files and folders below `dir`, each folder before its files. Sockets and links are left out. */
export async function readFiles(dir: string, folder = ""): Promise<StoredFile[]> {
  const files: StoredFile[] = [];
  // A recursive `readdir` would follow links.
  for (const name of (await readdir(join(dir, folder))).sort()) {
    const path = join(folder, name);
    const stats = await lstat(join(dir, path));
    const mode = stats.mode & 0o777;
    if (stats.isDirectory()) files.push({ path, mode }, ...(await readFiles(dir, path)));
    if (stats.isFile()) files.push({ path, mode, bytes: await readFile(join(dir, path)) });
  }
  return files;
}

export async function writeFiles(dir: string, files: readonly StoredFile[]): Promise<void> {
  for (const { path, mode, bytes } of files)
    await (bytes ? writeFile(join(dir, path), bytes, { mode }) : mkdir(join(dir, path), { mode }));
}
