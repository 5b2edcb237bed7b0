import { allocate } from "../buffers.ts";

/** The checksum of Redis dumps: CRC-64 with the Jones polynomial, reflected, in two halves of 32 bits. */
const POLYNOMIAL = 0x95ac9329ac4bc9b5n;

const TABLE = Array.from({ length: 256 }, (_, byte) => {
  let crc = BigInt(byte);
  for (let bit = 0; bit < 8; bit++) crc = crc & 1n ? (crc >> 1n) ^ POLYNOMIAL : crc >> 1n;
  return crc;
});
const HIGH = Int32Array.from(TABLE, (crc) => Number(BigInt.asIntN(32, crc >> 32n)));
const LOW = Int32Array.from(TABLE, (crc) => Number(BigInt.asIntN(32, crc)));

export class Crc64 {
  #high = 0;
  #low = 0;

  add(bytes: Uint8Array): void {
    let [high, low] = [this.#high, this.#low];
    for (let i = 0; i < bytes.length; i++) {
      const at = (low ^ (bytes[i] as number)) & 0xff;
      low = ((low >>> 8) | (high << 24)) ^ (LOW[at] as number);
      high = (high >>> 8) ^ (HIGH[at] as number);
    }
    this.#high = high;
    this.#low = low;
  }

  /** The checksum in the form that ends a dump. */
  get bytes(): Buffer {
    const bytes = allocate(8);
    bytes.writeInt32LE(this.#low, 0);
    bytes.writeInt32LE(this.#high, 4);
    return bytes;
  }
}
