import { allocate } from "../buffers.ts";

/** The checksum of Redis dumps: CRC-64 with the Jones polynomial, reflected, in two halves of 32 bits. */
const POLYNOMIAL = 0x95ac9329ac4bc9b5n;

/** Entry `256 * n + byte` is for a byte that n others follow, so four bytes take one step ("slicing by four"). */
const TABLE = Array.from({ length: 4 * 256 }, (_, index) => {
  let crc = BigInt(index & 0xff);
  for (let bits = 8 * (1 + (index >> 8)); bits > 0; bits--) crc = crc & 1n ? (crc >> 1n) ^ POLYNOMIAL : crc >> 1n;
  return crc;
});
const HIGH = Int32Array.from(TABLE, (crc) => Number(BigInt.asIntN(32, crc >> 32n)));
const LOW = Int32Array.from(TABLE, (crc) => Number(BigInt.asIntN(32, crc)));

export class Crc64 {
  #high = 0;
  #low = 0;

  add(bytes: Uint8Array): void {
    let [high, low] = [this.#high, this.#low];
    let i = 0;
    for (; i + 4 <= bytes.length; i += 4) {
      const a = 768 + ((low ^ (bytes[i] as number)) & 0xff);
      const b = 512 + (((low >>> 8) ^ (bytes[i + 1] as number)) & 0xff);
      const c = 256 + (((low >>> 16) ^ (bytes[i + 2] as number)) & 0xff);
      const d = (low >>> 24) ^ (bytes[i + 3] as number);
      low = high ^ (LOW[a] as number) ^ (LOW[b] as number) ^ (LOW[c] as number) ^ (LOW[d] as number);
      high = (HIGH[a] as number) ^ (HIGH[b] as number) ^ (HIGH[c] as number) ^ (HIGH[d] as number);
    }
    for (; i < bytes.length; i++) {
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
