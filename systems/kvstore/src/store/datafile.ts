/**
 * Checks LMDB's file before LMDB maps it. LMDB trusts its file: a foreign or truncated one ends the process with
 * SIGSEGV or SIGBUS instead of an error. This checks that the two meta pages are valid, and that the file holds every
 * page in use.
 */
import { open, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { KvStoreError, systemCode } from "../errors.ts";
import { hasUsedPages } from "./page-walk.ts";

const FILE = "data.mdb";
/** The kernel boot during which the file was last open. */
const BOOT_FILE = "boot-id";
const MAGIC = 0xbeefc0de;
/** Offsets inside a meta page. */
const AT = { magic: 24, version: 28, pageBytes: 48, free: 48, main: 96, lastPage: 144, transaction: 152 } as const;
const META_BYTES = 160;
const FORMAT_VERSION = 2;
const PAGE_SIZES = [4096, 8192, 16384, 32768, 65536];

interface Meta {
  readonly transaction: bigint;
  readonly sizeBytes: number;
  readonly pageBytes: number;
  readonly freeTree: Buffer;
  readonly mainTree: Buffer;
}

/**
 * Rejects with `damaged` when the folder holds a data file that must not be opened. A folder without a data file is
 * fine.
 */
export async function checkDataFile(dir: string): Promise<void> {
  const file = await open(join(dir, FILE), "r").catch((error: unknown) => {
    if (systemCode(error) === "ENOENT") return undefined;
    throw error;
  });
  if (!file) return;
  try {
    const { size } = await file.stat();
    if (size === 0) return;
    await checkSize(dir, size, (length, position) => readAt(file, length, position));
  } finally {
    await file.close();
  }
}

/** Records the kernel's boot id. Call it once the file is open. */
export const markBoot = async (dir: string): Promise<void> => writeFile(join(dir, BOOT_FILE), await bootId());

type ReadAt = (length: number, position: number) => Promise<Buffer>;

async function readAt(file: Awaited<ReturnType<typeof open>>, length: number, position: number): Promise<Buffer> {
  const { buffer, bytesRead } = await file.read(Buffer.alloc(length), 0, length, position);
  return buffer.subarray(0, bytesRead);
}

async function readMetas(dir: string, read: ReadAt): Promise<Meta[]> {
  const first = await read(META_BYTES, 0);
  const pageBytes = first.length === META_BYTES ? first.readUInt32LE(AT.pageBytes) : 0;
  if (!PAGE_SIZES.includes(pageBytes)) throw corrupt(dir, "its first page is not one of a data file");
  return [first, await read(META_BYTES, pageBytes)].map((page) => readMeta(dir, page, pageBytes));
}

function readMeta(dir: string, page: Buffer, pageBytes: number): Meta {
  if (page.length < META_BYTES || page.readUInt32LE(AT.magic) !== MAGIC)
    throw corrupt(dir, "one of its two meta pages is damaged");
  const version = page.readUInt32LE(AT.version) & 0xffff;
  if (version !== FORMAT_VERSION) throw corrupt(dir, `its format is version ${version}, not ${FORMAT_VERSION}`);
  return {
    transaction: page.readBigUInt64LE(AT.transaction),
    sizeBytes: (Number(page.readBigUInt64LE(AT.lastPage)) + 1) * pageBytes,
    pageBytes,
    freeTree: page.subarray(AT.free),
    mainTree: page.subarray(AT.main),
  };
}

/**
 * After a power failure, the newest transaction may not have reached the disk. LMDB then falls back to the one before,
 * whose pages must be there. Without a power failure, those of the newest must.
 *
 * An intact file can be shorter than its meta page says: LMDB counts the pages that one transaction allocates and
 * frees again, but does not write them.
 */
async function checkSize(dir: string, size: number, read: ReadAt): Promise<void> {
  const metas = await readMetas(dir, read);
  const [newest, older] = metas.toSorted((a, b) => (a.transaction < b.transaction ? 1 : -1));
  const needed = (await hasRebooted(dir)) ? older : newest;
  if (!needed || size >= needed.sizeBytes) return;
  const { sizeBytes, pageBytes, freeTree, mainTree } = needed;
  const file = { pages: Math.floor(size / pageBytes), read: (page: number) => read(pageBytes, page * pageBytes) };
  if (!(await hasUsedPages(file, freeTree, mainTree)))
    throw corrupt(dir, `it has ${size} bytes where ${sizeBytes} were allocated, and pages in use are missing`);
}

async function hasRebooted(dir: string): Promise<boolean> {
  const last = await readFile(join(dir, BOOT_FILE), "utf8").catch(() => undefined);
  return last !== undefined && last !== (await bootId());
}

const bootId = (): Promise<string> => readFile("/proc/sys/kernel/random/boot_id", "utf8").catch(() => "unknown");

export const corrupt = (dir: string, what: string, cause?: unknown): KvStoreError =>
  new KvStoreError(
    "damaged",
    `The data file ${join(dir, FILE)} is damaged: ${what}. Nothing was changed. ` +
      "With replicas, move this member's whole data folder away and start again: it copies everything from the primary. " +
      "Alone, restore the last backup.",
    { cause },
  );
