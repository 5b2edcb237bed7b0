/** The first line of a backup (copy.ts). */
import { checkedJson, parseCheckedJson } from "@coracle/base/integrity";
import type { Bytes } from "@coracle/evm";
import type { Position } from "@coracle/lease-log";
import { MojaveError } from "../errors.ts";

const FORMAT = "mojave backup 1";
const MAX_HEADER_BYTES = 1024;
const LINE_FEED = 0x0a;

export const encodeHead = (at: Position, height: number): Bytes =>
  Buffer.from(`${checkedJson({ format: FORMAT, ...at, height })}\n`);

export async function readHead(
  chunks: AsyncIterable<Bytes>,
): Promise<{ readonly head: Position; readonly rest: AsyncIterable<Bytes> }> {
  const source = chunks[Symbol.asyncIterator]();
  let buffered = Buffer.alloc(0);
  while (!buffered.includes(LINE_FEED) && buffered.length < MAX_HEADER_BYTES) {
    const { value, done } = await source.next();
    if (done) break;
    buffered = Buffer.concat([buffered, value]);
  }
  const end = buffered.indexOf(LINE_FEED);
  const { format, epoch, index } = parseHeader(buffered.subarray(0, Math.max(0, end)).toString());
  if (format !== FORMAT || !isCount(epoch) || !isCount(index))
    throw new MojaveError("invalid", "This is not a backup of a rollup, or one that is damaged or of a newer version.");
  const rest = async function* (): AsyncGenerator<Bytes> {
    yield buffered.subarray(end + 1);
    for (let next = await source.next(); !next.done; next = await source.next()) yield next.value;
  };
  return { head: { epoch, index }, rest: rest() };
}

export const isCount = (value: unknown): value is number => Number.isSafeInteger(value) && (value as number) >= 0;

function parseHeader(text: string): Readonly<Record<string, unknown>> {
  try {
    return { ...parseCheckedJson(text, "the backup") };
  } catch {
    return {};
  }
}
