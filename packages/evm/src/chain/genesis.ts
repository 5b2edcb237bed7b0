import { createHash } from "node:crypto";
import { type Block, ommersHashOf, transactionsRootOf, withdrawalsRootOf } from "../block/block.ts";
import type { Header } from "../block/header.ts";
import { receiptsRootOf } from "../block/receipt.ts";
import { fromHex } from "../bytes/hex.ts";
import { padStart } from "../bytes/integers.ts";
import { EvmError } from "../errors.ts";
import type { ChainRules } from "../forks/rules.ts";
import { ForkSchedule, type GenesisConfig } from "../forks/schedule.ts";
import type { Bytes, Hash } from "../types.ts";

/** A complete state. Accounts are keyed by the hashes of their addresses, since chains don't store all addresses. */
export interface ExportedState {
  /** The state's root, in hex. */
  readonly root: string;
  /** The state in Base64. Each chunk is checked against the root when it is read. */
  readonly chunks: readonly string[];
}

/** A genesis file in geth's format. Numbers may be hex or decimal, and addresses may lack the 0x. */
export interface Genesis {
  readonly config: GenesisConfig;
  readonly alloc: Readonly<Record<string, unknown>>;
  /** A state to begin with instead of `alloc`: another chain's, from `Chain.exportState`. */
  readonly state?: ExportedState | undefined;
  readonly [field: string]: unknown;
}

const zeroHash = new Uint8Array(32);
const DEFAULT_GAS_LIMIT = 4_712_388n;
const DEFAULT_DIFFICULTY = 131_072n;
const DEFAULT_BASE_FEE = 1_000_000_000n;

/** Creates the genesis block, given the root of its state. Throws `invalid-genesis`. */
export function genesisBlock(genesis: Genesis, stateRoot: Hash): Block {
  const rules = ForkSchedule.from(genesis.config).rules(0n, quantity(genesis, "timestamp") ?? 0n);
  const header: Header = {
    parentHash: bytes(genesis, "parentHash", 32),
    ommersHash: ommersHashOf([]),
    coinbase: bytes(genesis, "coinbase", 20),
    stateRoot,
    transactionsRoot: transactionsRootOf([]),
    receiptsRoot: receiptsRootOf([]),
    logsBloom: new Uint8Array(256),
    difficulty: quantity(genesis, "difficulty") ?? (rules.isMerge ? 0n : DEFAULT_DIFFICULTY),
    number: quantity(genesis, "number") ?? 0n,
    gasLimit: quantity(genesis, "gasLimit") || DEFAULT_GAS_LIMIT,
    gasUsed: quantity(genesis, "gasUsed") ?? 0n,
    timestamp: quantity(genesis, "timestamp") ?? 0n,
    extraData: bytes(genesis, "extraData"),
    mixHash: bytes(genesis, "mixHash", 32),
    nonce: padStart(bytes(genesis, "nonce"), 8),
    ...forkFields(genesis, rules),
  };
  return { header, transactions: [], ommers: [], ...(rules.isShanghai && { withdrawals: [] }) };
}

/** The fields that forks since London have added. */
const forkFields = (genesis: Genesis, rules: ChainRules): Partial<Header> => ({
  ...(rules.isLondon && { baseFeePerGas: quantity(genesis, "baseFeePerGas") ?? DEFAULT_BASE_FEE }),
  ...(rules.isShanghai && { withdrawalsRoot: withdrawalsRootOf([]) }),
  ...(rules.isCancun && {
    blobGasUsed: quantity(genesis, "blobGasUsed") ?? 0n,
    excessBlobGas: quantity(genesis, "excessBlobGas") ?? 0n,
    parentBeaconBlockRoot: zeroHash,
  }),
  // The hash of an empty list of requests (EIP-7685).
  ...(rules.isPrague && { requestsHash: Uint8Array.from(createHash("sha256").digest()) }),
});

function quantity(genesis: Genesis, field: string): bigint | undefined {
  const value = genesis[field];
  if (value === undefined || value === null) return undefined;
  const isNumber = typeof value === "number" && Number.isSafeInteger(value) && value >= 0;
  if (isNumber || (typeof value === "string" && /^(0x[0-9a-f]+|[0-9]+)$/i.test(value))) return BigInt(value as string);
  throw invalidField(field, "a whole number", value);
}

/** Reads hex, or returns zeros if the field is missing. Accepts an odd number of digits, as is common in `nonce`. */
function bytes(genesis: Genesis, field: string, length?: number): Bytes {
  const value = genesis[field];
  if (value === undefined || value === null) return new Uint8Array(length ?? 0);
  if (typeof value !== "string" || !/^0x[0-9a-f]*$/i.test(value))
    throw invalidField(field, "hexadecimal digits after 0x", value);
  const digits = value.slice(2);
  const parsed = fromHex(`0x${digits.length % 2 ? "0" : ""}${digits}`);
  if (length !== undefined && parsed.length !== length) throw invalidField(field, `${length} bytes`, value);
  return parsed;
}

const invalidField = (field: string, wanted: string, value: unknown) =>
  new EvmError("invalid-genesis", `${field} in the genesis file must be ${wanted}, not ${JSON.stringify(value)}.`);
