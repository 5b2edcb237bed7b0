/**
 * Recognizes the files of LMDB, SQLite and LevelDB. A program may copy one through `node:fs` and leave the sync to the
 * library, which no journal shows.
 */
import { open } from "node:fs/promises";
import { dirname } from "node:path";
import type { TreeEntry } from "./tree.ts";

const HEADER_BYTES = 32;
/** It follows the first page's header, whose length depends on the version. */
const LMDB_MAGIC = Buffer.from("dec0efbe", "hex");
const SQLITE_MAGIC = "SQLite format 3\0";
const SQLITE_SUFFIXES = ["", "-wal", "-shm", "-journal"];
/** RocksDB has the same names. */
const LEVELDB_MANIFEST = /\/MANIFEST-\d+$/;
const LEVELDB_FILE = /\/(CURRENT|MANIFEST-\d+|\d+\.(log|ldb|sst))$/;

/** The files and folders that one of these libraries may have synced. */
export async function nativeFiles(tree: readonly TreeEntry[]): Promise<TreeEntry[]> {
  const levelFolders = new Set(tree.filter(({ name }) => LEVELDB_MANIFEST.test(name)).map(({ name }) => dirname(name)));
  const names = new Set(levelFolders);
  for (const { name, hostPath } of tree.filter(({ stats }) => stats.isFile())) {
    const header = await readHeader(hostPath);
    if (header.includes(LMDB_MAGIC) || (levelFolders.has(dirname(name)) && LEVELDB_FILE.test(name))) names.add(name);
    if (header.indexOf(SQLITE_MAGIC) !== 0) continue;
    names.add(dirname(name));
    for (const suffix of SQLITE_SUFFIXES) names.add(name + suffix);
  }
  return tree.filter(({ name }) => names.has(name));
}

/** Zeros for a file that can't be read, which is no database in use. */
async function readHeader(path: string): Promise<Buffer> {
  const header = Buffer.alloc(HEADER_BYTES);
  await using handle = await open(path).catch(() => undefined);
  await handle?.read(header, 0, HEADER_BYTES, 0);
  return header;
}
