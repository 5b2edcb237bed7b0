/**
 * BIP 324's packets: 3 bytes for the length, encrypted on their own, and then a header and the contents, encrypted and
 * authenticated by ChaCha20-Poly1305.
 *
 * Each direction changes its keys after 224 packets and forgets the old ones, so a stolen key opens no earlier packet.
 */
import { createCipheriv, createDecipheriv } from "node:crypto";
import { P2pError } from "../errors.ts";

export const LENGTH_BYTES = 3;
const HEADER_BYTES = 1;
const TAG_BYTES = 16;
/** How many bytes a packet has after the length, besides its contents. */
export const EXTRA_BYTES = HEADER_BYTES + TAG_BYTES;
/** The bit in the header that marks a decoy. */
const DECOY = 0x80;
const REKEY_INTERVAL = 224;
const KEY_BYTES = 32;
/**
 * Large packets are encrypted in parts, which stay in the processor's cache: the cipher reads them once to encrypt and
 * once to authenticate.
 */
const PART_BYTES = 65_536;
const ALGORITHM = "chacha20-poly1305";
const CIPHER_OPTIONS = { authTagLength: TAG_BYTES } as const;
const NOTHING: Buffer = Buffer.alloc(0);

export interface DirectionKeys {
  readonly length: Buffer;
  readonly contents: Buffer;
}

export interface Packet {
  readonly isDecoy: boolean;
  readonly contents: Buffer;
}

/** Encrypts the packets of one direction. */
export class PacketSealer {
  readonly #lengths: LengthCipher;
  readonly #keys: PacketKeys;

  constructor({ length, contents }: DirectionKeys) {
    this.#lengths = new LengthCipher(length);
    this.#keys = new PacketKeys(contents);
  }

  /** The contents are `type` and `payload`, one after the other. `associated` is authenticated but not sent. */
  seal(type: Buffer, payload: Buffer, { associated = NOTHING, isDecoy = false } = {}): Buffer {
    const contentsBytes = type.length + payload.length;
    const packet = Buffer.allocUnsafe(LENGTH_BYTES + EXTRA_BYTES + contentsBytes);
    packet.writeUIntLE(this.#lengths.crypt(contentsBytes), 0, LENGTH_BYTES);
    const cipher = createCipheriv(ALGORITHM, this.#keys.key, this.#keys.nonce, CIPHER_OPTIONS);
    if (associated.length > 0) cipher.setAAD(associated, { plaintextLength: HEADER_BYTES + contentsBytes });
    const start = Buffer.concat([Buffer.of(isDecoy ? DECOY : 0), type, payload.subarray(0, PART_BYTES)]);
    let at = LENGTH_BYTES + cipher.update(start).copy(packet, LENGTH_BYTES);
    for (let from = PART_BYTES; from < payload.length; from += PART_BYTES)
      at += cipher.update(payload.subarray(from, from + PART_BYTES)).copy(packet, at);
    cipher.final();
    cipher.getAuthTag().copy(packet, at);
    this.#keys.advance();
    return packet;
  }
}

/** Decrypts the packets of one direction. Must not be used again after it has thrown. */
export class PacketOpener {
  readonly #lengths: LengthCipher;
  readonly #keys: PacketKeys;

  constructor({ length, contents }: DirectionKeys) {
    this.#lengths = new LengthCipher(length);
    this.#keys = new PacketKeys(contents);
  }

  /** How long the contents of the next packet are. Call it once for each packet. */
  lengthOf(encrypted: Buffer): number {
    return this.#lengths.crypt(encrypted.readUIntLE(0, LENGTH_BYTES));
  }

  /** `encrypted` is the packet without its length. Throws P2pError `malformed` if anything was changed on the way. */
  open(encrypted: Buffer, associated: Buffer = NOTHING): Packet {
    const decipher = createDecipheriv(ALGORITHM, this.#keys.key, this.#keys.nonce, CIPHER_OPTIONS);
    const tagAt = encrypted.length - TAG_BYTES;
    if (associated.length > 0) decipher.setAAD(associated, { plaintextLength: tagAt });
    decipher.setAuthTag(encrypted.subarray(tagAt));
    const plain = decipher.update(encrypted.subarray(0, tagAt));
    try {
      decipher.final();
    } catch (cause) {
      throw new P2pError("malformed", "an encrypted packet was changed on the way", { cause });
    }
    this.#keys.advance();
    return { isDecoy: ((plain[0] as number) & DECOY) !== 0, contents: plain.subarray(HEADER_BYTES) };
  }
}

/** The key and the nonce of the next packet. BIP 324 calls this FSChaCha20Poly1305. */
class PacketKeys {
  key: Buffer;
  /** 4 bytes for the number of packets with this key, and 8 for the number of earlier keys. */
  readonly nonce = Buffer.alloc(12);
  #packets = 0;
  #rekeyCount = 0n;

  constructor(key: Buffer) {
    this.key = key;
  }

  advance(): void {
    if (++this.#packets === REKEY_INTERVAL) this.#rekey();
    this.nonce.writeUInt32LE(this.#packets, 0);
  }

  #rekey(): void {
    this.nonce.writeUInt32LE(0xffffffff, 0);
    const next = createCipheriv(ALGORITHM, this.key, this.nonce, CIPHER_OPTIONS).update(Buffer.alloc(KEY_BYTES));
    this.key.fill(0);
    this.key = next;
    this.nonce.writeBigUInt64LE(++this.#rekeyCount, 4);
    this.#packets = 0;
  }
}

/**
 * Encrypts and decrypts lengths, which is the same operation. One keystream serves for all packets between two changes
 * of keys, and ends with the next key. BIP 324 calls this FSChaCha20.
 */
class LengthCipher {
  #stream: Buffer;
  #packets = 0;
  #rekeyCount = 0n;

  constructor(key: Buffer) {
    this.#stream = keystream(key, 0n);
  }

  crypt(length: number): number {
    const mask = this.#stream.readUIntLE(this.#packets * LENGTH_BYTES, LENGTH_BYTES);
    if (++this.#packets === REKEY_INTERVAL) this.#rekey();
    return length ^ mask;
  }

  #rekey(): void {
    const next = keystream(this.#stream.subarray(REKEY_INTERVAL * LENGTH_BYTES), ++this.#rekeyCount);
    this.#stream.fill(0);
    this.#stream = next;
    this.#packets = 0;
  }
}

function keystream(key: Buffer, rekeyCount: bigint): Buffer {
  // OpenSSL takes the block counter, which begins at 0, and the nonce as one.
  const counterAndNonce = Buffer.alloc(16);
  counterAndNonce.writeBigUInt64LE(rekeyCount, 8);
  return createCipheriv("chacha20", key, counterAndNonce).update(
    Buffer.alloc(REKEY_INTERVAL * LENGTH_BYTES + KEY_BYTES),
  );
}
