/** Parses newline-delimited JSON, the format of Kubernetes' watch streams. */
import { readLines } from "@coracle/base/lines";
import { KubeError } from "./errors.ts";

/** An object in etcd has at most about 1.5 MB, so a longer line than this can't be one. */
const MAX_LINE_LENGTH = 8 * 1024 * 1024;

/**
 * Yields the JSON values of a newline-separated stream. An unfinished last line is dropped, because the connection
 * broke in the middle of it.
 */
export async function* jsonLines(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<unknown> {
  for await (const line of readLines(chunks, { maxLength: MAX_LINE_LENGTH + 1 })) {
    if (line.length > MAX_LINE_LENGTH)
      throw new KubeError("protocol", `watch: a line is longer than ${MAX_LINE_LENGTH} characters`);
    if (line !== "") yield parseLine(line);
  }
}

function parseLine(line: string): unknown {
  try {
    return JSON.parse(line);
  } catch (cause) {
    throw new KubeError("protocol", "watch: a line is not JSON", { cause });
  }
}
