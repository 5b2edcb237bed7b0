/** The initial accounts of a chain: `alloc` in a genesis file, in geth's format. */
import { messageOf } from "@coracle/base";
import { EMPTY } from "../bytes/bytes.ts";
import { fromHex } from "../bytes/hex.ts";
import { padStart } from "../bytes/integers.ts";
import { EMPTY_CODE_HASH, keccak256 } from "../crypto/keccak.ts";
import { EvmError } from "../errors.ts";
import type { AccountChange, Bytes, StateChanges } from "../types.ts";

export interface GenesisAccount {
  /** In wei, hexadecimal with `0x` or decimal. */
  readonly balance?: string | number;
  readonly nonce?: string | number;
  readonly code?: string;
  /** Keys and values are hexadecimal. Leading zeros may be left out. */
  readonly storage?: Readonly<Record<string, string>>;
}
/** Accounts by address, with or without `0x`. */
export type GenesisAllocation = Readonly<Record<string, GenesisAccount>>;

/**
 * Returns the changes that create these accounts. Commit them together with the genesis block. Throws `invalid-genesis`
 * with the name of the faulty account.
 */
export function genesisChanges(allocation: GenesisAllocation): StateChanges {
  const codes = new Map<string, Bytes>();
  const accounts = Object.entries(allocation).map(([address, account]) => {
    try {
      return accountOf(address, account, codes);
    } catch (cause) {
      const reason = messageOf(cause);
      throw new EvmError("invalid-genesis", `The genesis account ${address} is wrong: ${reason}`, { cause });
    }
  });
  return { accounts, codes: Array.from(codes.values(), (code) => ({ hash: keccak256(code), code })) };
}

function accountOf(address: string, account: GenesisAccount, codes: Map<string, Bytes>): AccountChange {
  const code = account.code ? fromHex(account.code) : EMPTY;
  if (account.code && code.length) codes.set(account.code, code);
  return {
    address: fromHex(withPrefix(address), 20),
    account: {
      nonce: numberOf(account.nonce, 64),
      balance: numberOf(account.balance, 256),
      codeHash: code.length ? keccak256(code) : EMPTY_CODE_HASH,
    },
    isStorageCleared: false,
    storage: Object.entries(account.storage ?? {}).map(([key, value]) => ({ key: wordOf(key), value: wordOf(value) })),
  };
}

const withPrefix = (hex: string): string => (hex.startsWith("0x") ? hex : `0x${hex}`);

function wordOf(hex: string): Bytes {
  const digits = withPrefix(hex);
  return padStart(fromHex(digits.length % 2 ? `0x0${digits.slice(2)}` : digits), 32);
}

function numberOf(value: string | number = 0, bits: number): bigint {
  const number = /^(0x[0-9a-f]+|\d+)$/i.test(String(value)) ? BigInt(value) : -1n;
  if (number >= 0n && number < 1n << BigInt(bits)) return number;
  throw new EvmError("malformed", `"${value}" is not a number of at most ${bits} bits`);
}
