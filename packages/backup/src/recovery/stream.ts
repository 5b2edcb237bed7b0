/**
 * A rebuilt backup as one stream, to get it out of a pod. Each frame is a type, a length (uint32) and a payload. A file is
 * its path and its data. The result follows, and a SHA-256 of all before, since `exec` may end early without an error.
 */
import { createHash } from "node:crypto";
import { createReadStream } from "node:fs";
import { appendFile, mkdir, readdir, stat, writeFile } from "node:fs/promises";
import { dirname, join, sep } from "node:path";
import type { Chunks } from "../destination/types.ts";
import { BackupError } from "../errors.ts";
import { FILE_NAME } from "../format/names.ts";
import { parseObject } from "../format/records.ts";
import type { FetchResult } from "./fetch.ts";
import { fillFolder } from "./folder.ts";

const frameTypes = ["path", "data", "result", "checksum"] as const;
type Frame = readonly [type: (typeof frameTypes)[number], payload: Buffer];

const HEADER_BYTES = 5;
const MAX_PAYLOAD_BYTES = 1 << 20;

const broken = (problem: string) =>
  new BackupError("damaged", `The stream of the backup ${problem}. Nothing was kept. Try again.`);

function headerOf([type, payload]: Frame): Buffer {
  const header = Buffer.alloc(HEADER_BYTES, frameTypes.indexOf(type));
  header.writeUInt32BE(payload.length, 1);
  return header;
}

export async function* packBackup(folder: string, result: FetchResult): Chunks {
  const hash = createHash("sha256");
  const encode = (...frame: Frame) => {
    hash.update(headerOf(frame)).update(frame[1]);
    return [headerOf(frame), frame[1]];
  };
  for (const name of (await readdir(folder, { recursive: true })).sort()) {
    const path = join(folder, name);
    if (!(await stat(path)).isFile()) continue;
    yield* encode("path", Buffer.from(name.replaceAll(sep, "/")));
    for await (const chunk of createReadStream(path, { highWaterMark: MAX_PAYLOAD_BYTES }))
      yield* encode("data", chunk);
  }
  yield* encode("result", Buffer.from(JSON.stringify(result)));
  yield* encode("checksum", hash.copy().digest());
}

/** Unpacks the output of `backups fetch --out -` into a folder that is absent or empty. Rejects with `damaged`. */
export function unpackBackup(content: Chunks, folder: string): Promise<FetchResult> {
  return fillFolder(folder, async () => {
    const hash = createHash("sha256");
    let path: string | undefined;
    let result: unknown;
    let isComplete = false;
    for await (const frame of framesOf(content)) {
      const [type, payload] = frame;
      if (type === "path") path = await createFile(folder, payload.toString());
      if (type === "data" && path) await appendFile(path, payload);
      if (type === "result") result = parseObject("at the stream's end", payload);
      isComplete = type === "checksum" && payload.equals(hash.copy().digest());
      hash.update(headerOf(frame)).update(payload);
    }
    if (!isComplete || !result) throw broken("ended early, or was altered");
    return result as FetchResult;
  });
}

async function createFile(folder: string, name: string): Promise<string> {
  if (!name.split("/").every((part) => FILE_NAME.test(part))) throw broken("has an invalid file name");
  const path = join(folder, name);
  await mkdir(dirname(path), { recursive: true, mode: 0o700 });
  await writeFile(path, "", { mode: 0o600 });
  return path;
}

async function* framesOf(content: Chunks): AsyncGenerator<Frame> {
  let type: Frame[0] | undefined;
  let buffer = Buffer.alloc(HEADER_BYTES);
  let filled = 0;
  for await (const chunk of content) {
    for (let offset = 0; offset < chunk.length;) {
      const part = chunk.subarray(offset, offset + buffer.length - filled);
      buffer.set(part, filled);
      offset += part.length;
      filled += part.length;
      if (filled < buffer.length) break;
      filled = 0;
      if (type) {
        yield [type, buffer];
        [type, buffer] = [undefined, Buffer.alloc(HEADER_BYTES)];
      } else {
        type = frameTypes[buffer.readUInt8(0)];
        if (!type || buffer.readUInt32BE(1) > MAX_PAYLOAD_BYTES) throw broken("has an invalid frame");
        buffer = Buffer.alloc(buffer.readUInt32BE(1));
      }
    }
  }
}
