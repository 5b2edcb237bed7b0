/** Splits a stream of UTF-8 into lines. */

export interface LineOptions {
  /** A longer line is cut to this many characters, and yielded without waiting for its end. Default: no limit. */
  readonly maxLength?: number;
  /** Whether to yield the text after the last newline. By default it is dropped, since a connection broke in it. */
  readonly includeUnfinished?: boolean;
}

/** Yields each line without its newline. A chunk may end anywhere, even within a character. */
export async function* readLines(
  chunks: AsyncIterable<Uint8Array>,
  { maxLength = Number.POSITIVE_INFINITY, includeUnfinished = false }: LineOptions = {},
): AsyncGenerator<string> {
  const decoder = new TextDecoder();
  let line = "";
  let wasCut = false;
  for await (const chunk of chunks) {
    const parts = decoder.decode(chunk, { stream: true }).split("\n");
    for (const [i, part] of parts.entries()) {
      const isLineEnd = i < parts.length - 1;
      if (!wasCut) {
        line += part;
        wasCut = line.length > maxLength;
        if (wasCut || isLineEnd) yield line.slice(0, maxLength);
      }
      if (isLineEnd) [line, wasCut] = ["", false];
    }
  }
  if (includeUnfinished && !wasCut && line !== "") yield line;
}
