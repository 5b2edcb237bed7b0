/** Keccak-256, computed by the EVM's WebAssembly module. */
import { EMPTY } from "../bytes/bytes.ts";
import { prefixSize, writePrefix } from "../rlp/encode.ts";
import type { Bytes, Hash } from "../types.ts";
import { type CoreImports, instantiate } from "../wasm/module.ts";

/** An instance of the EVM's module, only for its hash function. That calls no imports, so they are all stubs. */
const core = instantiate(new Proxy({}, { get: () => () => 0 }) as CoreImports);
/** Longer inputs are hashed piece by piece. */
const MAX_INPUT_BYTES = 1 << 15;
const input = core.inputBuffer(MAX_INPUT_BYTES);
/** Leaves room for a prefix before the hash. */
const OUTPUT = core.exchange.value + 32;
const memory = new Uint8Array(core.memory.buffer);
const output = memory.subarray(OUTPUT, OUTPUT + 32);
const text = Buffer.from(core.memory.buffer);

/** Ethereum's hash: Keccak-256, with the padding from before NIST's SHA-3 changed it. */
export const keccak256 = (bytes: Bytes): Hash => keccakView(bytes).slice();

/** Like `keccak256`, without a copy: the result is valid only until the next hash is computed. */
export function keccakView(bytes: Bytes): Hash {
  core.keccakStart();
  let rest = bytes;
  while (rest.length > MAX_INPUT_BYTES) {
    memory.set(rest.subarray(0, MAX_INPUT_BYTES), input);
    rest = rest.subarray(core.keccakAbsorb(input, MAX_INPUT_BYTES));
  }
  memory.set(rest, input);
  core.keccakEnd(OUTPUT, input, rest.length);
  return output;
}

/** Returns the hash as hexadecimal digits, without 0x. */
export function keccakHex(bytes: Bytes): string {
  keccakView(bytes);
  return text.toString("hex", OUTPUT, OUTPUT + 32);
}

/** Returns the hash as an RLP string, which begins with 0xa0. */
export function keccakString(bytes: Bytes): Bytes {
  keccakView(bytes);
  memory[OUTPUT - 1] = 0xa0;
  return memory.slice(OUTPUT - 1, OUTPUT + 32);
}

/**
 * Hashes a list of encoded items after the byte of a type, as senders sign transactions. `items` are in `bytes` between
 * these positions.
 */
export function keccakList(type: number, bytes: Bytes, from: number, to: number): Hash {
  const size = to - from;
  const head = 1 + prefixSize(size);
  if (head + size > MAX_INPUT_BYTES) {
    const whole = new Uint8Array(head + size);
    whole[0] = type;
    writePrefix(whole, 1, size, 0xc0);
    whole.set(bytes.subarray(from, to), head);
    return keccak256(whole);
  }
  memory[input] = type;
  writePrefix(memory, input + 1, size, 0xc0);
  memory.set(bytes.subarray(from, to), input + head);
  core.keccak(OUTPUT, input, head + size);
  return memory.slice(OUTPUT, OUTPUT + 32);
}

/** The hash of no bytes. It is the code hash of every account without code. */
export const EMPTY_CODE_HASH: Hash = keccak256(EMPTY);
