/** Ethereum's block header: its fields, its RLP encoding and its hash. */
import { toCanonicalInteger } from "../bytes/integers.ts";
import { keccak256 } from "../crypto/keccak.ts";
import { EvmError } from "../errors.ts";
import { asRlpBytes, asRlpList, decodeRlp, type Rlp } from "../rlp/decode.ts";
import { encodeRlp, type RlpInput } from "../rlp/encode.ts";
import type { Address, Bytes, Hash } from "../types.ts";

/** The fields of a header, in the order of its encoding. Fields of later forks are undefined before those forks. */
export interface Header {
  readonly parentHash: Hash;
  readonly ommersHash: Hash;
  readonly coinbase: Address;
  readonly stateRoot: Hash;
  readonly transactionsRoot: Hash;
  readonly receiptsRoot: Hash;
  /** 256 bytes. */
  readonly logsBloom: Bytes;
  /** 0 since the merge. */
  readonly difficulty: bigint;
  readonly number: bigint;
  readonly gasLimit: bigint;
  readonly gasUsed: bigint;
  /** Seconds since 1970. */
  readonly timestamp: bigint;
  readonly extraData: Bytes;
  /** Since the merge, the randomness of the beacon chain. */
  readonly mixHash: Hash;
  /** 8 bytes. */
  readonly nonce: Bytes;
  /** Since London. */
  readonly baseFeePerGas?: bigint;
  /** Since Shanghai. */
  readonly withdrawalsRoot?: Hash;
  /** Since Cancun, like the next two fields. */
  readonly blobGasUsed?: bigint;
  readonly excessBlobGas?: bigint;
  readonly parentBeaconBlockRoot?: Hash;
  /** Since Prague. */
  readonly requestsHash?: Hash;
}

interface Field {
  readonly name: keyof Header;
  /** Throws `malformed` if the item does not have the field's form. */
  read(item: Rlp): Bytes | bigint;
}

/** If no length is given, any length is allowed. */
const bytes = (name: keyof Header, length?: number): Field => ({
  name,
  read(item) {
    const value = asRlpBytes(item);
    if (length !== undefined && value.length !== length)
      throw new EvmError("malformed", `The header's ${name} has ${value.length} bytes, not ${length}.`);
    return value;
  },
});

const integer = (name: keyof Header, maxBytes = 8): Field => ({
  name,
  read: (item) => toCanonicalInteger(asRlpBytes(item), maxBytes),
});

const fields: readonly Field[] = [
  bytes("parentHash", 32),
  bytes("ommersHash", 32),
  bytes("coinbase", 20),
  bytes("stateRoot", 32),
  bytes("transactionsRoot", 32),
  bytes("receiptsRoot", 32),
  bytes("logsBloom", 256),
  integer("difficulty", 32),
  integer("number"),
  integer("gasLimit"),
  integer("gasUsed"),
  integer("timestamp"),
  bytes("extraData"),
  bytes("mixHash", 32),
  bytes("nonce", 8),
  integer("baseFeePerGas", 32),
  bytes("withdrawalsRoot", 32),
  integer("blobGasUsed"),
  integer("excessBlobGas"),
  bytes("parentBeaconBlockRoot", 32),
  bytes("requestsHash", 32),
];
/** The number of fields before London, and since London, Shanghai, Cancun and Prague. */
const lengths: readonly number[] = [15, 16, 17, 20, 21];

/** Returns the header as a list, for `encodeRlp` or as part of a block's list. */
export function writeHeader(header: Header): readonly RlpInput[] {
  const values = fields.map(({ name }) => header[name]);
  return values.filter((value) => value !== undefined);
}

export const encodeHeader = (header: Header): Bytes => encodeRlp(writeHeader(header));

/** Throws `malformed` if the number of fields does not match any fork. */
export const decodeHeader = (encoded: Bytes): Header => readHeader(decodeRlp(encoded));

/** The bloom follows five hashes, an address and its own prefix, all of a fixed length. */
const BLOOM_OFFSET = 5 * 33 + 21 + 3;

/** Returns the bloom of a header that is known to be valid, without decoding the rest. */
export function bloomOfHeader(encoded: Bytes): Bytes {
  // The first byte of a long list tells how many bytes its length takes.
  const start = 1 + ((encoded[0] as number) - 0xf7) + BLOOM_OFFSET;
  return encoded.subarray(start, start + 256);
}

export function readHeader(item: Rlp | undefined): Header {
  const items = asRlpList(item);
  if (!lengths.includes(items.length))
    throw new EvmError("malformed", `No fork has headers of ${items.length} fields.`);
  const entries = items.map((value, index) => {
    const { name, read } = fields[index] as Field;
    return [name, read(value)];
  });
  // The types are safe: `fields` gives each name the type that `Header` declares.
  return Object.fromEntries(entries) as unknown as Header;
}

/** Caches hashes, because they are needed often and headers never change. */
const hashes = new WeakMap<Header, Hash>();

/** Returns the hash of the block that has this header. */
export function hashHeader(header: Header): Hash {
  const known = hashes.get(header);
  if (known) return known;
  const hash = keccak256(encodeHeader(header));
  hashes.set(header, hash);
  return hash;
}
