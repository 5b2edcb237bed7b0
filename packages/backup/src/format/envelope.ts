/**
 * @format backups: The envelope of segments, ranges of blocks and digests
 * The header has four letters for the kind, a byte for the format, a byte that is 1 if the body is encrypted, and a
 * SHA-256. The body follows. The SHA-256 covers the object's key and all other bytes, so you can detect damage without
 * a private key. To read a body without Coracle, pipe the object through `tail -c +39` and `age --decrypt`.
 */
import { decrypt, encrypt } from "../encryption.ts";
import { checksum, checkVersion, chunksOf, FORMAT_VERSION, readWhole, wrongChecksum } from "./objects.ts";

const HEADER_BYTES = 6;
const BODY_OFFSET = HEADER_BYTES + 32;

export interface Envelope {
  readonly sizeBytes: number;
  /** The key may name the size. */
  bytesAt(key: string): Buffer;
}

export async function wrap(
  kind: "CLOG" | "CBLK" | "CDIG",
  plain: Buffer,
  recipients: readonly string[],
): Promise<Envelope> {
  const isEncrypted = recipients.length > 0 && plain.length > 0;
  const body = isEncrypted ? await readWhole(kind, encrypt(recipients, chunksOf(plain)), Infinity) : plain;
  const header = Buffer.from([...Buffer.from(kind), FORMAT_VERSION, Number(isEncrypted)]);
  return {
    sizeBytes: BODY_OFFSET + body.length,
    bytesAt: (key) => Buffer.concat([header, checksum(key, header, body), body]),
  };
}

export const isIntact = (key: string, bytes: Buffer): boolean =>
  checksum(key, bytes.subarray(0, HEADER_BYTES), bytes.subarray(BODY_OFFSET)).equals(
    bytes.subarray(HEADER_BYTES, BODY_OFFSET),
  );

/** Rejects with `damaged` or `wrong-key`. */
export async function unwrap(key: string, bytes: Buffer, identities: readonly string[]): Promise<Buffer> {
  if (!isIntact(key, bytes)) throw wrongChecksum(key);
  const [version, isEncrypted] = bytes.subarray(HEADER_BYTES - 2, HEADER_BYTES);
  checkVersion(key, version);
  const body = bytes.subarray(BODY_OFFSET);
  return isEncrypted ? readWhole(key, decrypt(identities, chunksOf(body), key), body.length) : body;
}
