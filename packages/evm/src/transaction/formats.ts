/** The RLP layout of each transaction type, as a table of fields. */
import { EvmError } from "../errors.ts";
import { asRlpBytes, asRlpList, integerInList, type Rlp, type RlpFields } from "../rlp/decode.ts";
import type { RlpInput } from "../rlp/encode.ts";
import type { Address, Bytes, Executable, Hash } from "../types.ts";
import { readAuthorization, writeAuthorization } from "./authorization.ts";
import type { TransactionFields, TransactionType } from "./transaction.ts";

export type Draft = { -readonly [Name in keyof TransactionFields]?: TransactionFields[Name] };

/** The encoding of one field in a transaction's list. */
interface Field {
  write(fields: TransactionFields): RlpInput;
  /** Throws `malformed` if the item is not the canonical encoding of its value. */
  read(items: RlpFields, index: number, draft: Draft): void;
}

type AccessList = NonNullable<Executable["accessList"]>;

function readExact(item: Rlp | undefined, length: number): Bytes {
  const bytes = asRlpBytes(item);
  if (bytes.length !== length)
    throw new EvmError("malformed", `A transaction has ${bytes.length} bytes where ${length} belong.`);
  return bytes;
}

const integer = (
  name: "chainId" | "nonce" | "gasLimit" | "value" | "maxFeePerGas" | "maxPriorityFeePerGas" | "maxFeePerBlobGas",
  maxBytes = 32,
): Field => ({
  write: (fields) => fields[name] ?? 0n,
  read(items, index, draft) {
    draft[name] = items.integer(index, maxBytes);
  },
});

const chainId = integer("chainId");
const nonce = integer("nonce", 8);
const gasLimit = integer("gasLimit", 8);
const value = integer("value");
const tipCap = integer("maxPriorityFeePerGas");
const feeCap = integer("maxFeePerGas");
const dynamicFees = [tipCap, feeCap];

const gasPrice: Field = {
  write: ({ maxFeePerGas }) => maxFeePerGas,
  read(items, index, draft) {
    draft.maxFeePerGas = items.integer(index);
    draft.maxPriorityFeePerGas = draft.maxFeePerGas;
  },
};

const receiver: Field = {
  write: ({ to }) => to ?? new Uint8Array(),
  read(items, index, draft) {
    const to = asRlpBytes(items.item(index));
    draft.to = to.length === 0 ? undefined : readExact(to, 20);
  },
};

/** For transaction types that can't create contracts. */
const requiredReceiver: Field = {
  write: receiver.write,
  read(items, index, draft) {
    draft.to = readExact(items.item(index), 20);
  },
};

const data: Field = {
  write: (fields) => fields.data,
  read(items, index, draft) {
    draft.data = asRlpBytes(items.item(index));
  },
};

const accessList: Field = {
  write: (fields) => (fields.accessList ?? []).map(({ address, storageKeys }) => [address, storageKeys]),
  read(items, index, draft) {
    draft.accessList = asRlpList(items.item(index)).map(readAccess);
  },
};

function readAccess(item: Rlp): AccessList[number] {
  const [address, keys, ...rest] = asRlpList(item);
  if (rest.length > 0) throw new EvmError("malformed", "An entry of an access list is an address and its slots.");
  return { address: readExact(address, 20) as Address, storageKeys: readHashes(keys) };
}

const readHashes = (item: Rlp | undefined): readonly Hash[] => asRlpList(item).map((hash) => readExact(hash, 32));

const blobVersionedHashes: Field = {
  write: (fields) => fields.blobVersionedHashes ?? [],
  read(items, index, draft) {
    draft.blobVersionedHashes = readHashes(items.item(index));
  },
};

const authorizationList: Field = {
  write: (fields) => (fields.authorizationList ?? []).map(writeAuthorization),
  read(items, index, draft) {
    draft.authorizationList = asRlpList(items.item(index)).map(readAuthorization);
  },
};

/** The fields of each transaction type in order, without the signature. */
export const formats: Readonly<Record<TransactionType, readonly Field[]>> = {
  0: [nonce, gasPrice, gasLimit, receiver, value, data],
  1: [chainId, nonce, gasPrice, gasLimit, receiver, value, data, accessList],
  2: [chainId, nonce, ...dynamicFees, gasLimit, receiver, value, data, accessList],
  3: [
    chainId,
    nonce,
    ...dynamicFees,
    gasLimit,
    requiredReceiver,
    value,
    data,
    accessList,
    integer("maxFeePerBlobGas"),
    blobVersionedHashes,
  ],
  4: [chainId, nonce, ...dynamicFees, gasLimit, requiredReceiver, value, data, accessList, authorizationList],
};

export type FeeCaps = Pick<TransactionFields, "maxFeePerGas" | "maxPriorityFeePerGas">;

/** Reads only the fees of a valid transaction, whose list begins at `at`. */
export function readFeeCaps(type: TransactionType, bytes: Bytes, at: number): FeeCaps {
  const read = (field: Field) => integerInList(bytes, at, formats[type].indexOf(type < 2 ? gasPrice : field));
  return { maxFeePerGas: read(feeCap), maxPriorityFeePerGas: read(tipCap) };
}
