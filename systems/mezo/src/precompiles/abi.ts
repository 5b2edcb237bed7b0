/**
 * The parts of Solidity's ABI that precompiles need (https://docs.soliditylang.org/en/latest/abi-spec.html). Values
 * have TypeScript types. Names are those from which selectors are calculated.
 *
 * This is not left to a library, because every validator must decode the same bytes in the same way, whatever the
 * library's version. It is as strict as compiled Solidity contracts. It never reads more bytes in total than the input
 * has, so that a short input can't refer to one long part a thousand times.
 */
import { isUtf8 } from "node:buffer";
import { type Bytes, concat, toInteger, toWord } from "@coracle/evm";
import { MezoError } from "../errors.ts";

const WORD = 32;

export interface AbiType<T> {
  /** The name in signatures such as `transfer(address,uint256)`. */
  readonly name: string;
  /** The size in the head of the enclosing tuple. Dynamic types have only an offset there. */
  readonly headBytes: number;
  readonly isDynamic: boolean;
  /** Throws MezoError `invalid` if the data does not contain such a value. */
  decode(data: AbiData, position: number): T;
  encode(value: T): Bytes;
}

export type ValueOf<A> = A extends AbiType<infer T> ? T : never;
export type ValuesOf<A extends AbiTypes> = { readonly [K in keyof A]: ValueOf<A[K]> };
export type AbiTypes = readonly AbiType<unknown>[];

/** Encoded values. In total, at most as many bytes may be read as there are. */
class AbiData {
  readonly #bytes: Bytes;
  #readableBytes: number;

  constructor(bytes: Bytes) {
    this.#bytes = bytes;
    this.#readableBytes = bytes.length;
  }

  read(position: number, size: number): Bytes {
    this.#readableBytes -= size;
    if (position + size > this.#bytes.length || this.#readableBytes < 0)
      throw new MezoError("invalid", `the arguments end after ${this.#bytes.length} bytes`);
    return this.#bytes.slice(position, position + size);
  }

  /** Reads an offset or a length. */
  readSize(position: number): number {
    const size = toInteger(this.read(position, WORD));
    if (size > this.#bytes.length)
      throw new MezoError("invalid", `the arguments name a place or size of ${size} bytes`);
    return Number(size);
  }
}

/** Encodes values in a row, as in the arguments of a call. */
export function encodeValues<A extends AbiTypes>(types: A, values: ValuesOf<A>): Bytes {
  let end = sizeOf(types);
  const tails: Bytes[] = [];
  const heads = types.map((type, index) => {
    const value = type.encode(values[index]);
    if (!type.isDynamic) return value;
    const offset = toWord(end);
    tails.push(value);
    end += value.length;
    return offset;
  });
  return concat(...heads, ...tails);
}

export const decodeValues = <A extends AbiTypes>(types: A, bytes: Bytes): ValuesOf<A> =>
  decodeAt(types, new AbiData(bytes), 0);

function decodeAt<A extends AbiTypes>(types: A, data: AbiData, start: number): ValuesOf<A> {
  let position = start;
  return types.map((type) => {
    const head = position;
    position += type.headBytes;
    return type.decode(data, type.isDynamic ? start + data.readSize(head) : head);
  }) as ValuesOf<A>;
}

const sizeOf = (types: AbiTypes): number => types.reduce((size, { headBytes }) => size + headBytes, 0);

function word<T>(name: string, encode: (value: T) => Bytes, decode: (word: Bytes) => T): AbiType<T> {
  return {
    name,
    headBytes: WORD,
    isDynamic: false,
    encode,
    decode: (data, position) => decode(data.read(position, WORD)),
  };
}

function uint(bits: number): AbiType<bigint> {
  const name = `uint${bits}`;
  return word(name, toWord, (bytes) => {
    const value = toInteger(bytes);
    if (value >> BigInt(bits)) throw new MezoError("invalid", `${value} is no ${name}`);
    return value;
  });
}

export const uint256 = uint(256);
export const uint8 = uint(8);

export const address: AbiType<Bytes> = word(
  "address",
  (value) => concat(new Uint8Array(WORD - value.length), value),
  (bytes) => {
    if (bytes.subarray(0, 12).some((byte) => byte !== 0)) throw new MezoError("invalid", "an address has 20 bytes");
    return bytes.slice(12);
  },
);

export const bool: AbiType<boolean> = word(
  "bool",
  (value) => toWord(value ? 1 : 0),
  (bytes) => {
    const value = toInteger(bytes);
    if (value > 1n) throw new MezoError("invalid", `${value} is no bool`);
    return value === 1n;
  },
);

export const bytes32: AbiType<Bytes> = word(
  "bytes32",
  (value) => value,
  (bytes) => bytes,
);

export const bytes: AbiType<Bytes> = {
  name: "bytes",
  headBytes: WORD,
  isDynamic: true,
  // The mask gives the padding up to a multiple of 32 bytes.
  encode: (value) => concat(toWord(value.length), value, new Uint8Array(-value.length & (WORD - 1))),
  decode: (data, position) => data.read(position + WORD, data.readSize(position)),
};

export const string: AbiType<string> = {
  ...bytes,
  name: "string",
  encode: (value) => bytes.encode(Buffer.from(value)),
  decode: (data, position) => {
    const text = Buffer.from(bytes.decode(data, position));
    if (!isUtf8(text)) throw new MezoError("invalid", "a text is not in UTF-8");
    return text.toString();
  },
};

export const array = <T>(item: AbiType<T>): AbiType<readonly T[]> => ({
  name: `${item.name}[]`,
  headBytes: WORD,
  isDynamic: true,
  encode: (values) => concat(toWord(values.length), encodeValues(itemsOf(item, values.length), values)),
  decode: (data, position) => {
    const length = data.readSize(position);
    return decodeAt(itemsOf(item, length), data, position + WORD) as readonly T[];
  },
});

const itemsOf = <T>(item: AbiType<T>, length: number): AbiTypes => new Array(length).fill(item);

/** A Solidity struct with these fields, in this order. */
export function struct<F extends Readonly<Record<string, AbiType<unknown>>>>(
  fields: F,
): AbiType<{ readonly [K in keyof F]: ValueOf<F[K]> }> {
  const names = Object.keys(fields);
  const types = Object.values(fields);
  const isDynamic = types.some((type) => type.isDynamic);
  return {
    name: `(${types.map(({ name }) => name)})`,
    headBytes: isDynamic ? WORD : sizeOf(types),
    isDynamic,
    encode: (value) =>
      encodeValues(
        types,
        names.map((name) => value[name]),
      ),
    decode: (data, position) => {
      const values = decodeAt(types, data, position);
      return Object.fromEntries(names.map((name, index) => [name, values[index]])) as never;
    },
  };
}
