/**
 * The payload of an age file (age-encryption.org/v1, "Payload"): a nonce, and chunks of 64 KiB that are each sealed with
 * ChaCha20-Poly1305. A chunk's nonce has its number, and says whether it is the last, so none can be moved or cut off.
 *
 * The library `age-encryption` has the cipher in JavaScript, where it would take most of a backup's CPU time.
 */
import { createCipheriv, createDecipheriv, hkdfSync, randomBytes } from "node:crypto";
import type { Chunks } from "./destination/types.ts";
import { BackupError } from "./errors.ts";

const CIPHER = "chacha20-poly1305";
const CHUNK_BYTES = 64 * 1024;
const NONCE_BYTES = 16;
const TAG_BYTES = 16;
/** Sealed chunks are passed on together, since each write to a file wakes another thread. */
const CHUNKS_PER_WRITE = 8;

/** The size of a payload without content. */
export const EMPTY_PAYLOAD_BYTES = NONCE_BYTES + TAG_BYTES;

export async function* sealPayload(fileKey: Uint8Array, content: Chunks): Chunks {
  const fileNonce = randomBytes(NONCE_BYTES);
  const key = payloadKey(fileKey, fileNonce);
  yield fileNonce;
  const sealed: Buffer[] = [];
  let number = 0;
  for await (const { bytes, isLast } of cut(content, CHUNK_BYTES, CHUNK_BYTES)) {
    const cipher = createCipheriv(CIPHER, key, chunkNonce(number++, isLast), { authTagLength: TAG_BYTES });
    sealed.push(cipher.update(bytes), cipher.final(), cipher.getAuthTag());
    if (isLast || number % CHUNKS_PER_WRITE === 0) yield Buffer.concat(sealed.splice(0));
  }
}

/** Yields a chunk only after its tag was checked. Throws if the payload is truncated, extended or altered. */
export async function* openPayload(fileKey: Uint8Array, payload: Chunks): Chunks {
  let key: Buffer | undefined;
  let number = 0;
  for await (const { bytes, isLast } of cut(payload, NONCE_BYTES, CHUNK_BYTES + TAG_BYTES)) {
    if (!key && !isLast) {
      key = payloadKey(fileKey, bytes);
      continue;
    }
    // Only the first chunk may be empty.
    if (!key || bytes.length < TAG_BYTES + Number(number > 0))
      throw new BackupError("damaged", "The encrypted content ends early.");
    const decipher = createDecipheriv(CIPHER, key, chunkNonce(number++, isLast), { authTagLength: TAG_BYTES });
    decipher.setAuthTag(bytes.subarray(-TAG_BYTES));
    const plain = decipher.update(bytes.subarray(0, -TAG_BYTES));
    decipher.final();
    yield plain;
  }
}

const payloadKey = (fileKey: Uint8Array, fileNonce: Uint8Array): Buffer =>
  Buffer.from(hkdfSync("sha256", fileKey, fileNonce, "payload", 32));

/** A counter of eleven bytes, and a flag. */
function chunkNonce(number: number, isLast: boolean): Buffer {
  const nonce = Buffer.alloc(12);
  nonce.writeUIntBE(number, 5, 6);
  nonce[11] = Number(isLast);
  return nonce;
}

/** Parts of the given sizes, each valid until the next. The last may be shorter, but is empty only if all is. */
async function* cut(
  content: Chunks,
  firstBytes: number,
  laterBytes: number,
): AsyncGenerator<{ readonly bytes: Buffer; readonly isLast: boolean }> {
  const buffer = Buffer.allocUnsafe(Math.max(firstBytes, laterBytes));
  let wanted = firstBytes;
  let filled = 0;
  for await (const chunk of content)
    for (let offset = 0; offset < chunk.length;) {
      if (filled === wanted) {
        yield { bytes: buffer.subarray(0, filled), isLast: false };
        [wanted, filled] = [laterBytes, 0];
      }
      const part = chunk.subarray(offset, offset + wanted - filled);
      buffer.set(part, filled);
      offset += part.length;
      filled += part.length;
    }
  yield { bytes: buffer.subarray(0, filled), isLast: true };
}
