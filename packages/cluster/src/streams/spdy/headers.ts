/**
 * SPDY's header blocks: a count, followed by names and values, each with a length of four bytes. They are compressed
 * with one zlib stream for each direction.
 */
import { constants, createDeflate, createInflate, type Deflate, type Inflate } from "node:zlib";
import { StreamError } from "../errors.ts";
import { dictionary } from "./dictionary.ts";

/** Names are in lower case. Of a name's several values (separated by NUL on the wire), only the first is kept. */
export type Headers = Readonly<Record<string, string>>;

/** The limit after decompression, as a protection against compression bombs. */
const MAX_BLOCK_BYTES = 64 * 1024;
const MAX_HEADERS = 128;

/**
 * Compresses and decompresses the headers of one connection. Within one direction, calls must not overlap, because the
 * compression state depends on their order.
 */
export class HeaderCodec {
  readonly #inflate: Inflate = createInflate({ dictionary });
  readonly #deflate: Deflate = createDeflate({ dictionary });

  /** @throws StreamError Protocol, TooLarge */
  async decode(block: Buffer): Promise<Headers> {
    const bytes = await runCodec(this.#inflate, block).catch((error: unknown) => {
      if (error instanceof StreamError) throw error;
      throw new StreamError("Protocol", `SPDY header block cannot be unpacked: ${String(error)}`);
    });
    return readBlock(bytes);
  }

  encode(headers: Headers): Promise<Buffer> {
    return runCodec(this.#deflate, writeBlock(headers));
  }

  close(): void {
    this.#inflate.destroy();
    this.#deflate.destroy();
  }
}

/** Passes `input` through `codec`, flushes it, and returns the output. Rejects if it has failed or is closed. */
function runCodec(codec: Inflate | Deflate, input: Buffer): Promise<Buffer> {
  const output: Buffer[] = [];
  let size = 0;
  return new Promise((resolve, reject) => {
    const collect = (chunk: Buffer): void => {
      size += chunk.length;
      if (size > MAX_BLOCK_BYTES)
        codec.destroy(new StreamError("TooLarge", `SPDY headers exceed ${MAX_BLOCK_BYTES} bytes`));
      else output.push(chunk);
    };
    codec.on("data", collect).once("error", reject);
    codec.write(input);
    // If the codec fails, this callback also gets an error, but the one of the "error" event is more precise.
    codec.flush(constants.Z_SYNC_FLUSH, () => {
      codec.off("data", collect);
      if (codec.destroyed) setImmediate(reject, new StreamError("Protocol", "SPDY header compression ended"));
      else codec.off("error", reject);
      if (!codec.destroyed) resolve(Buffer.concat(output));
    });
  });
}

function writeBlock(headers: Headers): Buffer {
  const entries = Object.entries(headers);
  return Buffer.concat([
    uint32(entries.length),
    ...entries.flatMap(([name, value]) => [lengthPrefixed(name.toLowerCase()), lengthPrefixed(value)]),
  ]);
}

const lengthPrefixed = (value: string): Buffer => Buffer.concat([uint32(Buffer.byteLength(value)), Buffer.from(value)]);

function uint32(value: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32BE(value);
  return bytes;
}

/** @throws StreamError Protocol */
export function readBlock(bytes: Buffer): Headers {
  let offset = 0;
  const readUint32 = (): number => {
    if (offset + 4 > bytes.length) throw new StreamError("Protocol", "SPDY header block ends early");
    offset += 4;
    return bytes.readUInt32BE(offset - 4);
  };
  const readString = (): string => {
    const length = readUint32();
    if (offset + length > bytes.length) throw new StreamError("Protocol", "SPDY header block ends early");
    offset += length;
    return bytes.toString("utf8", offset - length, offset);
  };
  const count = readUint32();
  if (count > MAX_HEADERS) throw new StreamError("TooLarge", `${count} SPDY headers exceed ${MAX_HEADERS}`);
  const entries = Array.from({ length: count }, (): [string, string] => [
    readString().toLowerCase(),
    readString().split("\0", 1)[0] ?? "",
  ]);
  return Object.fromEntries(entries);
}
