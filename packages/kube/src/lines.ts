/** Parses newline-delimited JSON, the format of Kubernetes' watch streams. */
import { KubeError } from "./errors.ts";

/** An object in etcd has at most about 1.5 MB, so a longer line than this can't be one. */
const MAX_LINE_BYTES = 8 * 1024 * 1024;
const NEWLINE = 10;

/**
 * Yields the JSON values of a newline-separated stream. An unfinished last line is dropped, because the connection
 * broke in the middle of it.
 */
export async function* jsonLines(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<unknown> {
  for await (const line of lines(chunks)) if (line.length > 0) yield parseLine(line);
}

function parseLine(line: Buffer): unknown {
  try {
    return JSON.parse(line.toString("utf8"));
  } catch (cause) {
    throw new KubeError("protocol", "watch: a line is not JSON", { cause });
  }
}

/**
 * Yields the bytes up to each newline, without it. The chunks of an unfinished line are joined only once, when its end
 * arrives.
 */
async function* lines(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Buffer> {
  let parts: Uint8Array[] = [];
  let sizeBytes = 0;
  for await (const chunk of chunks) {
    let start = 0;
    for (let end = chunk.indexOf(NEWLINE); end >= 0; end = chunk.indexOf(NEWLINE, start)) {
      parts.push(chunk.subarray(start, end));
      yield Buffer.concat(parts);
      parts = [];
      sizeBytes = 0;
      start = end + 1;
    }
    parts.push(chunk.subarray(start));
    sizeBytes += chunk.length - start;
    if (sizeBytes > MAX_LINE_BYTES)
      throw new KubeError("protocol", `watch: a line is longer than ${MAX_LINE_BYTES} bytes`);
  }
}
