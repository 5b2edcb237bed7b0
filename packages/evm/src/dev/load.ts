/** Reads the state dumps of anvil and of `dump.ts`. All of a dump is checked first, so a faulty one changes nothing. */
import { gunzipSync } from "node:zlib";
import { parseJson } from "@coracle/base/text";
import { bloomOf } from "../block/bloom.ts";
import { decodeHeader, encodeHeader, type Header, hashHeader } from "../block/header.ts";
import { decodeReceipt, encodeReceipt } from "../block/receipt.ts";
import { toHex } from "../bytes/hex.ts";
import type { ExecutedBlock } from "../chain/codec.ts";
import { EMPTY_CODE_HASH, keccak256 } from "../crypto/keccak.ts";
import { callArguments, payloadOf } from "../rpc/call/arguments.ts";
import { invalidParameters } from "../rpc/errors.ts";
import {
  address,
  anything,
  bytes,
  dictionary,
  hash,
  list,
  optional,
  type Parameter,
  ParameterTypeError,
  readObject,
} from "../rpc/parameters.ts";
import { withSignature } from "../transaction/codec.ts";
import type { Transaction, TransactionType } from "../transaction/transaction.ts";
import type { Address, Bytes, Log, StateChanges, StateReader } from "../types.ts";
import { MAX_DUMP_BYTES } from "./dump.ts";
import { number, unsignedOfBits, word } from "./parameters.ts";

export interface Dump {
  readonly accounts: readonly (readonly [Address, ValueOf<typeof account>])[];
  /** Oldest first, each the parent of the next. Empty if the dump has only accounts. */
  readonly blocks: readonly ExecutedBlock[];
}

type ValueOf<P> = P extends Parameter<infer T> ? T : never;

/** An object that must have all of these fields that are not optional. Errors name the field. */
const object = <F extends Readonly<Record<string, Parameter<unknown>>>>(fields: F) =>
  ({
    read(value) {
      const given = readObject(value, "object");
      const entries = Object.entries(fields).map(([name, field]) => {
        const entry = given[name] ?? undefined;
        if (entry === undefined && !field.isOptional) throw new ParameterTypeError(`${name} is missing`);
        try {
          return [name, entry === undefined ? undefined : field.read(entry)];
        } catch (error) {
          throw new ParameterTypeError(`${name}: ${(error as Error).message}`);
        }
      });
      return Object.fromEntries(entries);
    },
  }) as Parameter<{ readonly [K in keyof F]: ValueOf<F[K]> }>;

const account = object({
  nonce: unsignedOfBits(64n),
  balance: unsignedOfBits(256n),
  code: bytes,
  storage: dictionary(word, word),
});

const headerFields = object({
  ...{ parentHash: hash, sha3Uncles: hash, miner: address, stateRoot: hash, transactionsRoot: hash },
  ...{ receiptsRoot: hash, logsBloom: bytes, difficulty: number, number, gasLimit: number, gasUsed: number },
  ...{ timestamp: number, extraData: bytes, mixHash: hash, nonce: bytes, baseFeePerGas: optional(number) },
  ...{ withdrawalsRoot: optional(hash), blobGasUsed: optional(number), excessBlobGas: optional(number) },
  ...{ parentBeaconBlockRoot: optional(hash), requestsHash: optional(hash) },
});

const header: Parameter<Header> = {
  read(value) {
    const { sha3Uncles: ommersHash, miner: coinbase, ...rest } = headerFields.read(value);
    // Decoding checks the sizes, and that the fields are those of some fork.
    return decodeHeader(encodeHeader({ ...rest, ommersHash, coinbase } as Header));
  },
};

const block = object({ header, transactions: list(anything) });
const signatureFields = object({ type: number, r: number, s: number, yParity: optional(number), v: optional(number) });
const log: Parameter<Log> = object({ address, topics: list(hash), data: bytes });
const minedTransaction = object({
  block_hash: hash,
  info: object({ transaction_index: number, from: address }),
  receipt: object({ status: unsignedOfBits(1n), cumulativeGasUsed: number, logs: list(log) }),
});
const dump = object({
  accounts: dictionary(address, account),
  best_block_number: optional(number),
  blocks: optional(list(block)),
  transactions: optional(list(minedTransaction)),
  historical_states: optional(list(anything)),
});

/** Takes JSON, which may be compressed with gzip. Throws JSON-RPC's error for invalid parameters. */
export function readDump(given: Bytes, maxBytes = MAX_DUMP_BYTES): Dump {
  try {
    // Put quotes around long nonces, which `JSON.parse` would round.
    const read = dump.read(parseJson(textOf(given, maxBytes).replace(/("nonce":\s*)(\d{16,20})\b/g, '$1"$2"')));
    if (read.historical_states?.length)
      throw new ParameterTypeError("historical_states can't be loaded: remove that field");
    return { accounts: read.accounts, blocks: blocksOf(read) };
  } catch (error) {
    throw invalidParameters(`this state can't be loaded, and nothing was changed: ${(error as Error).message}`);
  }
}

function textOf(given: Bytes, maxBytes: number): string {
  const tooLarge = new ParameterTypeError(`it has more than ${maxBytes} bytes of JSON`);
  if (given.length > maxBytes) throw tooLarge;
  if (given[0] !== 0x1f || given[1] !== 0x8b) return new TextDecoder().decode(given); // Not gzip's magic bytes.
  try {
    return gunzipSync(given, { maxOutputLength: maxBytes }).toString();
  } catch (error) {
    throw (error as NodeJS.ErrnoException).code === "ERR_BUFFER_TOO_LARGE" ? tooLarge : error;
  }
}

/** Returns the newest block with its ancestors. Anvil also dumps blocks that are no longer on its chain. */
function blocksOf({ blocks = [], transactions = [], best_block_number: best }: ValueOf<typeof dump>): ExecutedBlock[] {
  if (!best && blocks.length === 0) return [];
  const newest = blocks.findLast(({ header }) => header.number === best);
  if (!newest) throw new ParameterTypeError(`its blocks lack the one that best_block_number names`);
  const byHash = new Map(blocks.map((each) => [toHex(hashHeader(each.header)), each]));
  const results = new Map(
    transactions.map((each) => [`${toHex(each.block_hash)} ${each.info.transaction_index}`, each]),
  );
  const chain = [executedBlockOf(newest, results)];
  for (let { header } = newest; ;) {
    const parent = byHash.get(toHex(header.parentHash));
    if (!parent) return chain.reverse();
    if (parent.header.number !== header.number - 1n)
      throw new ParameterTypeError(`block ${header.number} has a wrong parent`);
    chain.push(executedBlockOf(parent, results));
    header = parent.header;
  }
}

function executedBlockOf(
  { header, transactions }: ValueOf<typeof block>,
  results: ReadonlyMap<string, ValueOf<typeof minedTransaction>>,
): ExecutedBlock {
  const pairs = transactions.map((given, index) => {
    const result = results.get(`${toHex(hashHeader(header))} ${index}`);
    if (!result) throw new ParameterTypeError(`transaction ${index} of block ${header.number} has no receipt`);
    const transaction = transactionOf(readObject(given, "transaction").transaction ?? given, result.info.from);
    const { status, cumulativeGasUsed, logs } = result.receipt;
    const fields = { type: transaction.type, status: status ? 1 : 0, cumulativeGasUsed, logs } as const;
    return { transaction, receipt: decodeReceipt(encodeReceipt({ ...fields, logsBloom: bloomOf(logs) })) };
  });
  const body = { transactions: pairs.map(({ transaction }) => transaction), ommers: [] };
  return {
    block: { header, ...body, ...(header.withdrawalsRoot && { withdrawals: [] }) },
    receipts: pairs.map(({ receipt }) => receipt),
  };
}

function transactionOf(given: unknown, sender: Address): Transaction {
  // A legacy `v` is 27 or 35 + 2 * chainId, plus the parity. So an odd `v` means parity 0.
  const { type, r, s, v = 0n, yParity = (v + 1n) % 2n } = signatureFields.read(given);
  if (type > 4n) throw new ParameterTypeError(`transactions of type ${type} are not Ethereum's`);
  const call = callArguments.read(given);
  const { chainId, nonce = 0n, gas: gasLimit = 0n, gasPrice = 0n, maxFeePerBlobGas = 0n } = call;
  const { maxFeePerGas = gasPrice, maxPriorityFeePerGas = gasPrice } = call;
  const fees = { gasLimit, maxFeePerGas, maxPriorityFeePerGas, maxFeePerBlobGas };
  const fields = { ...payloadOf(call), ...fees, type: Number(type) as TransactionType, chainId, nonce };
  return withSignature(fields, { r, s, yParity: Number(yParity) }, { sender });
}

/** As in anvil, accounts and slots that the dump does not name stay, and no nonce goes down. */
export function changesOf({ accounts }: Dump, state: StateReader): StateChanges {
  const codes = accounts.map(([, { code }]) => ({ hash: code.length > 0 ? keccak256(code) : EMPTY_CODE_HASH, code }));
  return {
    accounts: accounts.map(([address, { nonce, balance, storage }], index) => {
      const known = state.account(address)?.nonce ?? 0n;
      return {
        address,
        account: { nonce: known > nonce ? known : nonce, balance, codeHash: codes[index]!.hash },
        isStorageCleared: false,
        storage: storage.map(([key, value]) => ({ key, value })),
      };
    }),
    codes: codes.filter(({ code }) => code.length > 0),
  };
}
