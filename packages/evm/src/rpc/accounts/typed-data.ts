/** Parses and hashes EIP-712 typed data, for `eth_signTypedData`. */
import { concat } from "../../bytes/bytes.ts";
import { padStart, toWord } from "../../bytes/integers.ts";
import { keccak256 } from "../../crypto/keccak.ts";
import type { Bytes, Hash } from "../../types.ts";
import { invalidParameters } from "../errors.ts";
import { list, type Parameter, readBytes, readObject, text } from "../parameters.ts";

interface Member {
  readonly name: string;
  readonly type: string;
}

export interface TypedData {
  readonly types: ReadonlyMap<string, readonly Member[]>;
  readonly primaryType: string;
  readonly domain: Readonly<Record<string, unknown>>;
  readonly message: Readonly<Record<string, unknown>>;
}

/** Types can contain each other, so without limits a short text could cause endless work. */
const MAX_DEPTH = 32;
const MAX_TYPES = 256;

const member: Parameter<Member> = {
  read: (value) => {
    const { name, type } = readObject(value, "apitypes.Type");
    return { name: text.read(name), type: text.read(type) };
  },
};
const members = list(member);

/** Accepts an object or, because some libraries send that, its JSON text. */
export const typedData: Parameter<TypedData> = {
  read: (value) => {
    const given = readObject(typeof value === "string" ? parse(value) : value, "apitypes.TypedData");
    const types = Object.entries(readObject(given.types, "apitypes.Types"));
    if (types.length > MAX_TYPES) throw invalid(`there are more than ${MAX_TYPES} types`);
    return {
      types: new Map(types.map(([name, fields]) => [name, members.read(fields)])),
      primaryType: text.read(given.primaryType),
      domain: readObject(given.domain, "apitypes.TypedDataDomain"),
      message: readObject(given.message, "apitypes.TypedDataMessage"),
    };
  },
};

function parse(value: string): unknown {
  try {
    return JSON.parse(value);
  } catch {
    throw invalid("it is not JSON");
  }
}

export function typedDataDigest({ types, primaryType, domain, message }: TypedData): Hash {
  const encoder = new Encoder(types);
  const separator = encoder.hash("EIP712Domain", domain, 0);
  const isDomainOnly = primaryType === "EIP712Domain";
  return keccak256(
    concat(
      Uint8Array.of(0x19, 0x01),
      separator,
      isDomainOnly ? new Uint8Array(0) : encoder.hash(primaryType, message, 0),
    ),
  );
}

class Encoder {
  readonly #types: TypedData["types"];
  readonly #typeHashes = new Map<string, Hash>();

  constructor(types: TypedData["types"]) {
    this.#types = types;
  }

  hash(type: string, value: Readonly<Record<string, unknown>>, depth: number): Hash {
    if (depth > MAX_DEPTH) throw invalid(`it nests more than ${MAX_DEPTH} deep`);
    const fields = this.#fieldsOf(type).map((field) => this.#encode(field.type, value[field.name], depth));
    return keccak256(concat(this.#typeHash(type), ...fields));
  }

  #fieldsOf(type: string): readonly Member[] {
    const fields = this.#types.get(type);
    if (!fields) throw invalid(`there is no type ${JSON.stringify(type.slice(0, 80))}`);
    return fields;
  }

  /** Hashes the type's description, followed by those of all types that it uses, ordered by name. */
  #typeHash(type: string): Hash {
    const known = this.#typeHashes.get(type);
    if (known) return known;
    const used = new Set<string>();
    this.#collect(type, used);
    used.delete(type);
    const texts = [type, ...[...used].sort()].map(
      (name) =>
        `${name}(${this.#fieldsOf(name)
          .map((field) => `${field.type} ${field.name}`)
          .join(",")})`,
    );
    const hash = keccak256(Buffer.from(texts.join("")));
    this.#typeHashes.set(type, hash);
    return hash;
  }

  #collect(type: string, used: Set<string>): void {
    if (used.has(type)) return;
    used.add(type);
    for (const field of this.#fieldsOf(type)) {
      const [name = ""] = field.type.split("[");
      if (this.#types.has(name)) this.#collect(name, used);
    }
  }

  #encode(type: string, value: unknown, depth: number): Bytes {
    const [, item, length] = /^(.*)\[(\d*)\]$/.exec(type) ?? [];
    if (item !== undefined) {
      if (!Array.isArray(value) || (length !== "" && value.length !== Number(length)))
        throw invalid(`${describe(value)} is not a valid ${type}`);
      return keccak256(concat(...value.map((entry) => this.#encode(item, entry, depth + 1))));
    }
    if (!this.#types.has(type)) return encodePlain(type, value);
    // A struct may be missing.
    return value === undefined || value === null
      ? new Uint8Array(32)
      : this.hash(type, readObject(value, type), depth + 1);
  }
}

function encodePlain(type: string, value: unknown): Bytes {
  if (type === "string" && typeof value === "string") return keccak256(Buffer.from(value));
  if (type === "bool" && typeof value === "boolean") return toWord(value ? 1 : 0);
  if (type === "address") return padStart(readBytes(value, type, 20), 32);
  const [, kind, digits = ""] = /^(bytes|uint|int)(\d{0,3})$/.exec(type) ?? [];
  const size = Number(digits);
  if (kind === "bytes" && digits === "") return keccak256(readBytes(value, type));
  if (kind === "bytes" && size >= 1 && size <= 32) {
    const padded = new Uint8Array(32);
    padded.set(readBytes(value, type, size));
    return padded;
  }
  if ((kind === "uint" || kind === "int") && size % 8 === 0 && size <= 256)
    return encodeInteger(kind === "int", size || 256, value);
  throw invalid(`${describe(value)} is not a valid ${type.slice(0, 80)}`);
}

function encodeInteger(isSigned: boolean, bits: number, value: unknown): Bytes {
  const isNumber =
    typeof value === "number" ? Number.isSafeInteger(value) : /^(-?\d{1,78}|0x[0-9a-f]{1,64})$/i.test(`${value}`);
  const integer = isNumber ? BigInt(value as string | number) : undefined;
  const isInRange =
    integer !== undefined && (isSigned ? BigInt.asIntN(bits, integer) : BigInt.asUintN(bits, integer)) === integer;
  if (!isInRange) throw invalid(`${describe(value)} is not a valid ${isSigned ? "" : "u"}int${bits}`);
  return toWord(BigInt.asUintN(256, integer));
}

const describe = (value: unknown): string => `${JSON.stringify(value)}`.slice(0, 80);
const invalid = (problem: string) => invalidParameters(`invalid typed data: ${problem}`);
