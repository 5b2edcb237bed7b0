/**
 * A mint creates coins on the rollup, as for a deposit. Blocks carry mints as Ethereum's withdrawals
 * (EIP-4895), so every tool shows them and no contract is needed.
 *
 * Mints are numbered from 0, and each block contains the next ones. So none is paid twice or left out.
 * Stored keys and the messages for users call a mint a "credit".
 */
import {
  type Address,
  type Block,
  type Bytes,
  decodeRlp,
  encodeRlp,
  fromInteger,
  toInteger,
  type Withdrawal,
} from "@coracle/evm";
import { MojaveError } from "../errors.ts";
import { numberOf, recordNames } from "./names.ts";
import type { RecordChange, Records } from "./records.ts";

/** Where the coins come from. In the block, this is `validatorIndex`. */
export const origins = {
  testCoins: 0n,
  /** A deposit on Bitcoin. */
  bitcoin: 1n,
  /** A withdrawal that could not be paid on Bitcoin. */
  returned: 2n,
  /** Has no amount. Its recipient is 20 bytes of the message that makes nodes validate blocks against Bitcoin. */
  activation: 3n,
  /** Has no amount. Its recipient is the number of the withdrawal that the next mint refunds. */
  refundMarker: 4n,
} as const;

export interface Mint {
  readonly origin: bigint;
  readonly to: Address;
  /** In units of 1e-9 coins. A satoshi is ten of them. */
  readonly gwei: bigint;
  /** The origin on Bitcoin, for people and for verification. Empty if there is none. */
  readonly source: string;
}

export const GWEI_PER_SATOSHI = 10n;
export const WEI_PER_SATOSHI = 10n ** 10n;

/** Maximum number of mints per block. A block could hold more, but blocks come every second. */
const MAX_IN_BLOCK = 64n;

export const encodeMint = ({ origin, to, gwei, source }: Mint): Bytes =>
  encodeRlp([origin, to, gwei, Buffer.from(source)]);

export function decodeMint(bytes: Bytes): Mint {
  const [origin, to, gwei, source] = decodeRlp(bytes) as [Bytes, Bytes, Bytes, Bytes];
  return { origin: toInteger(origin), to, gwei: toInteger(gwei), source: Buffer.from(source).toString() };
}

/** Test coins are the first mint. */
export function hasTestCoins(records: Records): boolean {
  const first = records.get(recordNames.mint(0n));
  return first !== undefined && decodeMint(first).origin === origins.testCoins;
}

/** The number of the next mint that a block will pay out. */
export function nextMintNumber(records: Records): bigint {
  const found = records.get(recordNames.nextMintNumber);
  return found ? toInteger(found) : 0n;
}

/** The first number that no mint has yet. Only one task may assign numbers. */
export function unusedMintNumber(records: Records): bigint {
  for (const [name] of records.list("credit/", { isReversed: true, limit: 1 })) return numberOf(name) + 1n;
  return nextMintNumber(records);
}

export function mintIn(records: Records, number: bigint): Mint | undefined {
  const found = records.get(recordNames.mint(number));
  return found && decodeMint(found);
}

/** The mints that the next block must pay out. */
export function mintsDue(records: Records): readonly Withdrawal[] {
  const due: Withdrawal[] = [];
  for (let index = nextMintNumber(records), max = index + MAX_IN_BLOCK; index < max; index++) {
    const found = records.get(recordNames.mint(index));
    if (!found) break;
    const { origin, to, gwei } = decodeMint(found);
    // Nodes can read Bitcoin only once they have the activation message, so its block must need nothing from there.
    if (due.at(-1)?.validatorIndex === origins.activation && origin !== origins.activation) break;
    due.push({ index, validatorIndex: origin, address: to, amount: gwei });
  }
  return due;
}

/** The write that advances the mint counter past a block. Throws `invalid` if its mints are not the next ones. */
export function changesAfterMints({ withdrawals = [] }: Block, records: Records): readonly RecordChange[] {
  if (withdrawals.length === 0) return [];
  const first = nextMintNumber(records);
  if (withdrawals.some(({ index }, position) => index !== first + BigInt(position)))
    throw new MojaveError("invalid", `The block's credits do not begin with number ${first}, or leave one out.`);
  return [[recordNames.nextMintNumber, fromInteger(first + BigInt(withdrawals.length))]];
}
