/**
 * Coins as Bitcoin Core stores them and writes them into snapshots: numbers in groups of seven bits, amounts without
 * their trailing zeros, and short forms of common scripts.
 */
import { isPoint, pointCompress } from "tiny-secp256k1";
import type { Coin } from "../types.ts";

/**
 * The number of short forms: 0 is P2PKH, 1 P2SH, 2 and 3 a compressed key, 4 and 5 an uncompressed one. Any other
 * script is stored after its length plus this number.
 */
const SHORT_FORMS = 6;
const P2PKH = { head: Buffer.from([0x76, 0xa9, 20]), tail: Buffer.from([0x88, 0xac]) };
const P2SH = { head: Buffer.from([0xa9, 20]), tail: Buffer.from([0x87]) };
const CHECKSIG = Buffer.from([0xac]);

/**
 * Bitcoin Core's VARINT: seven bits per byte, the highest first. One is subtracted from all groups but the last, so
 * that each number has only one form.
 */
export function encodeNumber(value: bigint): Buffer {
  const groups = [Number(value & 0x7fn)];
  for (let rest = value >> 7n; rest > 0n; rest = (rest - 1n) >> 7n) groups.unshift(Number((rest - 1n) & 0x7fn) | 0x80);
  return Buffer.from(groups);
}

/**
 * Bitcoin Core's `CompressAmount`. Amounts are mostly round, so their trailing zeros (at most 9) are replaced by their
 * count.
 */
export function compressAmount(amount: bigint): bigint {
  if (amount === 0n) return 0n;
  let zeros = 0n;
  let rest = amount;
  for (; rest % 10n === 0n && zeros < 9n; zeros++) rest /= 10n;
  return zeros < 9n ? 1n + ((rest / 10n) * 9n + (rest % 10n) - 1n) * 10n + zeros : 1n + (rest - 1n) * 10n + 9n;
}

export function decompressAmount(compressed: bigint): bigint {
  if (compressed === 0n) return 0n;
  const zeros = (compressed - 1n) % 10n;
  const rest = (compressed - 1n) / 10n;
  return (zeros < 9n ? (rest / 9n) * 10n + (rest % 9n) + 1n : rest + 1n) * 10n ** zeros;
}

const hashInTemplate = (script: Buffer, { head, tail }: typeof P2PKH): Buffer | undefined =>
  script.length === head.length + 20 + tail.length &&
  script.subarray(0, head.length).equals(head) &&
  script.subarray(-tail.length).equals(tail)
    ? script.subarray(head.length, -tail.length)
    : undefined;

/** The first byte says which form follows. */
export function compressScript(script: Buffer): Buffer {
  const keyHash = hashInTemplate(script, P2PKH);
  if (keyHash) return Buffer.concat([Buffer.from([0]), keyHash]);
  const scriptHash = hashInTemplate(script, P2SH);
  if (scriptHash) return Buffer.concat([Buffer.from([1]), scriptHash]);
  const isKey = script[0] === script.length - 2 && script.at(-1) === CHECKSIG[0];
  const key = script.subarray(1, -1);
  if (isKey && key.length === 33 && (key[0] === 2 || key[0] === 3)) return key;
  if (isKey && key.length === 65 && key[0] === 4 && isPoint(key))
    return Buffer.concat([Buffer.from([4 | (key[64]! & 1)]), key.subarray(1, 33)]);
  return Buffer.concat([encodeNumber(BigInt(script.length + SHORT_FORMS)), script]);
}

/** Undefined if there is no such point on the curve. */
function decompressScript(form: number, bytes: Buffer): Buffer | undefined {
  if (form === 0) return Buffer.concat([P2PKH.head, bytes, P2PKH.tail]);
  if (form === 1) return Buffer.concat([P2SH.head, bytes, P2SH.tail]);
  const key = Buffer.concat([Buffer.from([form & 1 ? 3 : 2]), bytes]);
  if (form < 4) return Buffer.concat([Buffer.from([key.length]), key, CHECKSIG]);
  if (!isPoint(key)) return undefined;
  return Buffer.concat([Buffer.from([65]), pointCompress(key, false), CHECKSIG]);
}

export const encodeCompactCoin = ({ height, isCoinbase, value, script }: Coin): Buffer =>
  Buffer.concat([
    encodeNumber(BigInt(height * 2 + (isCoinbase ? 1 : 0))),
    encodeNumber(compressAmount(BigInt(value))),
    compressScript(script),
  ]);

/** Coins with longer scripts can't be spent, so no set has them. */
const MAX_SCRIPT_BYTES = 10_000;

/** Reads numbers and coins from bytes. Throws RangeError when they end too early, SyntaxError when they are wrong. */
export class CompactReader {
  readonly #bytes: Buffer;
  offset = 0;

  constructor(bytes: Buffer) {
    this.#bytes = bytes;
  }

  take(length: number): Buffer {
    const end = this.offset + length;
    if (end > this.#bytes.length) throw new RangeError("the bytes end too early");
    const taken = this.#bytes.subarray(this.offset, end);
    this.offset = end;
    return taken;
  }

  number(): bigint {
    let value = 0n;
    // A 64-bit number has at most ten groups.
    for (let group = 0; group < 10; group++) {
      const byte = this.take(1)[0]!;
      value = (value << 7n) | BigInt(byte & 0x7f);
      if (byte < 0x80) return value;
      value++;
    }
    throw new SyntaxError("a number is too long");
  }

  /** The script is a view of the given bytes. */
  coin(): Coin {
    const code = Number(this.number());
    const value = Number(decompressAmount(this.number()));
    const script = this.#script(Number(this.number()));
    if (!Number.isSafeInteger(value) || code > 0xffffffff || !script) throw new SyntaxError("no coin is like this");
    return { height: Math.floor(code / 2), isCoinbase: code % 2 === 1, value, script };
  }

  #script(form: number): Buffer | undefined {
    if (form < SHORT_FORMS) return decompressScript(form, this.take(form < 2 ? 20 : 32));
    const length = form - SHORT_FORMS;
    return length > MAX_SCRIPT_BYTES ? undefined : this.take(length);
  }
}
