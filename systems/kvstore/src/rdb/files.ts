/** Opens RDB files, plain or gzipped, and names other files that are mistaken for them, such as append-only files. */
import { createReadStream } from "node:fs";
import { pipeline } from "node:stream";
import { createGunzip } from "node:zlib";
import { KvStoreError, messageOf, systemCode } from "../errors.ts";
import { type OnBytes, readCounting } from "../read-counting.ts";
import { AOF_ADVICE, badDump } from "./format.ts";
import { elementsOf } from "./reader.ts";
import type { RdbElement } from "./types.ts";

const GZIP = "\x1f\x8b";
/** Enough for the magic bytes of a tar archive. */
const START_BYTES = 512;

const compressedBy =
  (program: string, magic: string) =>
  (start: string): string | undefined =>
    start.startsWith(magic) ? `is packed by ${program}. Unpack it first; only gzip is read as it is` : undefined;

/** Each detector looks at the start of a file, and returns why it is not a dump, if it knows the format. */
const OTHER_FORMATS: readonly ((start: string) => string | undefined)[] = [
  (start) => (start === "" ? "is empty" : undefined),
  (start) => (/^(\*\d+\r\n|#TS:)/.test(start) ? `is an append-only file, not a dump. ${AOF_ADVICE}` : undefined),
  (start) => (/^file .* seq \d+/.test(start) ? `is the manifest of an append-only file. ${AOF_ADVICE}` : undefined),
  (start) => (start.startsWith("ustar", 257) ? "is a tar archive. Unpack it first" : undefined),
  (start) =>
    start.startsWith("VCS")
      ? "is compressed as a whole by Valkey. Set rdbcompression to yes there, and save it again"
      : undefined,
  compressedBy("zstd", "\x28\xb5\x2f\xfd"),
  compressedBy("xz", "\xfd7zXZ"),
  compressedBy("bzip2", "BZh"),
  compressedBy("lz4", "\x04\x22\x4d\x18"),
  compressedBy("zip", "PK\x03\x04"),
];

/** Whether the file is a dump. Rejects with `bad-snapshot` if it is something else that can be named. */
export async function isDump(file: string): Promise<boolean> {
  try {
    const isGzipped = await isGzip(file);
    const start = await startOf(chunksOf(file, isGzipped));
    if (/^(REDIS|VALKEY)/.test(start)) return true;
    const mistake = OTHER_FORMATS.map((detect) => detect(start)).find(Boolean);
    if (mistake ?? isGzipped)
      throw badDump(mistake ?? "is packed by gzip, but holds no dump of Redis. Unpack it first");
    return false;
  } catch (error) {
    throw refusal(file, error);
  }
}

export interface ReadHooks {
  /** Counts the bytes of the file. */
  readonly onBytes?: OnBytes | undefined;
  readonly onMissingChecksum?: () => void;
}

/** Yields some elements at a time. Rejects with `bad-snapshot`, the file's name and the reason. */
export async function* elementsInFile(file: string, hooks: ReadHooks = {}): AsyncGenerator<readonly RdbElement[]> {
  try {
    const hasChecksum = yield* elementsOf(chunksOf(file, await isGzip(file), hooks.onBytes));
    if (!hasChecksum) hooks.onMissingChecksum?.();
  } catch (error) {
    throw refusal(file, error);
  }
}

const isGzip = async (file: string): Promise<boolean> => (await startOf(createReadStream(file))).startsWith(GZIP);

/** An error of either stream reaches the reader of the last one. */
const chunksOf = (file: string, isGzipped: boolean, onBytes?: OnBytes): AsyncIterable<Buffer> =>
  isGzipped ? pipeline(readCounting(file, onBytes), createGunzip(), () => {}) : readCounting(file, onBytes);

async function startOf(chunks: AsyncIterable<Buffer>): Promise<string> {
  for await (const chunk of chunks) return chunk.toString("latin1", 0, START_BYTES);
  return "";
}

function refusal(file: string, cause: unknown): KvStoreError {
  const code = systemCode(cause) ?? "";
  const why =
    cause instanceof KvStoreError
      ? cause.message
      : code.startsWith("Z_")
        ? `is ${code === "Z_BUF_ERROR" ? "cut short" : "damaged"} (gzip: ${messageOf(cause)})`
        : `can't be read: ${messageOf(cause)}`;
  return new KvStoreError("bad-snapshot", `${file} ${why}. Nothing was changed.`, { cause });
}
