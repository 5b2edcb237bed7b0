/**
 * Finds the version of the file that LMDB uses. Transactions write the two meta pages in turn. With overlapping sync,
 * they do so before their pages are on the disk, and a third record in the middle of page 0 names the last synced one.
 */
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { isDeepStrictEqual } from "node:util";
import type { DataFile } from "./data-file.ts";
import {
  INTEGER_KEYS,
  int64At,
  META_PAGES,
  PAGE,
  PAGE_FLAGS,
  setInt64,
  type Tree,
  treeAt,
  treeBytes,
} from "./layout.ts";

/** `MDB_meta`, after the header of its page. */
const AT = { magic: 24, format: 28, pageBytes: 48, free: 48, main: 96, lastPage: 144, transaction: 152, boot: 160 };
const META_BYTES = 168;
const MAGIC = 0xbeefc0de;
/** `MDB_DATA_VERSION` of the npm package's own LMDB. */
export const LMDB_FORMAT = 2;
/** The sizes that a file's pages may have, in bytes. Each opens on any machine. */
export const PAGE_SIZES: readonly number[] = [4096, 8192, 16384, 32768, 65536];
/** Among the flags of the free list: the transaction was not synced yet when this record was written. */
const UNSYNCED = 0x1000;
/** LMDB counts the pages that a transaction allocates and frees again, but does not write them. */
const MAX_UNWRITTEN_BYTES = 2 ** 36;
const MAX_REREADS = 100;
const SYSCTL_TIMEOUT_MS = 10_000;

/** The file as one transaction left it. */
export interface Version {
  readonly transaction: number;
  readonly pageBytes: number;
  readonly lastPage: number;
  readonly free: Tree;
  readonly main: Tree;
}

interface Meta {
  readonly version: Version;
  readonly isSynced: boolean;
  readonly boot: number;
}

type Metas = readonly [even: Meta, odd: Meta, synced: Meta];

/** The newest version of a file that is open. */
export const currentVersion = (file: DataFile): Version => checkedNewest(file, readMetas(file));

/** The version that LMDB will open: after a reboot it falls back to a synced one, as in `mdb_pick_meta`. */
export function versionToOpen(file: DataFile): Version {
  const metas = readMetas(file);
  const boot = bootId();
  if (newerOf(metas[0], metas[1]).boot === boot) return checkedNewest(file, metas);
  const picked = metas.reduce((a, b) => {
    if (b.version.transaction === 0) return a;
    if (newerOf(a, b).isSynced) return newerOf(a, b);
    return a.version.transaction > b.version.transaction ? b : a;
  });
  return checkedAgainst(file, picked.version, metas);
}

const newerOf = (a: Meta, b: Meta): Meta => (a.version.transaction >= b.version.transaction ? a : b);

/** Without a power failure, no write of a meta page can have been lost. */
function checkedNewest(file: DataFile, metas: Metas): Version {
  const [even, odd, synced] = metas;
  const { version } = newerOf(even, odd);
  const distance = Math.abs(even.version.transaction - odd.version.transaction);
  if (distance !== Math.min(1, version.transaction) || synced.version.transaction > version.transaction)
    throw file.damaged("its meta pages are not of successive transactions");
  return checkedAgainst(file, version, metas);
}

function checkedAgainst(file: DataFile, version: Version, metas: Metas): Version {
  const { transaction, lastPage, pageBytes } = version;
  const copies = metas.filter((meta) => transaction > 0 && meta.version.transaction === transaction);
  if (copies.some((copy) => !isDeepStrictEqual(copy.version, version)))
    throw file.damaged("two of its meta records disagree about one transaction");
  if (lastPage < META_PAGES - 1 || lastPage * pageBytes > file.sizeBytes + MAX_UNWRITTEN_BYTES)
    throw file.damaged("its meta page has an impossible count of pages");
  return version;
}

function readMetas(file: DataFile): Metas {
  const pageBytes = file.read(Buffer.alloc(META_BYTES), 0).readUInt32LE(AT.pageBytes);
  if (!PAGE_SIZES.includes(pageBytes)) throw file.damaged("its first page is not one of a data file");
  const bytes = readUntorn(file, pageBytes + META_BYTES);
  const metas = [metaAt(bytes, 0), metaAt(bytes, pageBytes), metaAt(bytes, pageBytes / 2)] as const;
  const isPossible = ({ version }: Meta): boolean =>
    version.transaction === 0 || (version.transaction > 0 && version.pageBytes === pageBytes);
  if (!isMetaPage(bytes) || !isMetaPage(bytes.subarray(pageBytes)) || !metas.every(isPossible))
    throw file.damaged("one of its two meta pages is damaged");
  return metas;
}

/** A read is not atomic, and another thread may be committing. */
function readUntorn(file: DataFile, length: number): Buffer {
  const bytes = file.read(Buffer.alloc(length), 0);
  const again = Buffer.alloc(length);
  for (let reads = 0; reads < MAX_REREADS && !file.read(again, 0).equals(bytes); reads++) again.copy(bytes);
  return bytes;
}

const isMetaPage = (page: Buffer): boolean =>
  page.readUInt16LE(PAGE.flags) === PAGE_FLAGS.meta &&
  page.readUInt32LE(AT.magic) === MAGIC &&
  page.readUInt16LE(AT.format) === LMDB_FORMAT;

function metaAt(bytes: Buffer, offset: number): Meta {
  const free = treeAt(bytes, offset + AT.free);
  return {
    version: {
      transaction: int64At(bytes, offset + AT.transaction),
      pageBytes: bytes.readUInt32LE(offset + AT.pageBytes),
      lastPage: int64At(bytes, offset + AT.lastPage),
      free: { ...free, flags: free.flags & ~UNSYNCED },
      main: treeAt(bytes, offset + AT.main),
    },
    isSynced: (free.flags & UNSYNCED) === 0,
    boot: int64At(bytes, offset + AT.boot),
  };
}

/** For a new file. Both pages name this version as synced, and no boot. So LMDB opens it whichever it picks. */
export function metaPages({ transaction, pageBytes, lastPage, free, main }: Version): Buffer {
  const pages = Buffer.alloc(META_PAGES * pageBytes);
  for (const each of [transaction, transaction + 1]) {
    const page = pages.subarray((each % META_PAGES) * pageBytes);
    setInt64(page, PAGE.number, each % META_PAGES);
    page.writeUInt16LE(PAGE_FLAGS.meta, PAGE.flags);
    page.writeUInt32LE(MAGIC, AT.magic);
    page.writeUInt32LE(LMDB_FORMAT, AT.format);
    page.set(treeBytes({ ...free, flags: INTEGER_KEYS }), AT.free);
    page.writeUInt32LE(pageBytes, AT.pageBytes);
    page.set(treeBytes(main), AT.main);
    setInt64(page, AT.lastPage, lastPage);
    setInt64(page, AT.transaction, each);
  }
  return pages;
}

/** The first group of the kernel's boot id, which is what `mdb_env_open` stores. */
export function bootId(): number | undefined {
  try {
    const uuid =
      process.platform === "darwin"
        ? execFileSync("/usr/sbin/sysctl", ["-n", "kern.bootsessionuuid"], {
            encoding: "utf8",
            timeout: SYSCTL_TIMEOUT_MS,
          })
        : readFileSync("/proc/sys/kernel/random/boot_id", "utf8");
    return Number.parseInt(uuid, 16);
  } catch {
    return undefined;
  }
}
