import { toHex } from "../../src/bytes/hex.ts";
import { ForkSchedule } from "../../src/forks/schedule.ts";
import type { PoolTransaction } from "../../src/pool/entry.ts";
import type { PoolHead } from "../../src/pool/validate.ts";

export const head: PoolHead = {
  rules: ForkSchedule.all(1n).rules(1n, 1n),
  gasLimit: 30_000_000n,
  baseFee: 10n,
  blobBaseFee: 1n,
  maxBlobs: 9,
};

export const address = (number: number) => Uint8Array.from({ length: 20 }, (_, i) => (i === 19 ? number : 1));

let made = 0;
export function transfer(
  sender: number,
  nonce: number | bigint,
  fields: Partial<PoolTransaction> = {},
): PoolTransaction {
  const hash = new Uint8Array(32);
  new DataView(hash.buffer).setUint32(0, ++made);
  return {
    sender: address(sender),
    nonce: BigInt(nonce),
    hash,
    type: 2,
    gasLimit: 21_000n,
    to: address(255),
    value: 0n,
    data: new Uint8Array(),
    maxFeePerGas: 100n,
    maxPriorityFeePerGas: 5n,
    ...fields,
  };
}

/** Accounts that a test can change. */
export function accounts(balance = 10n ** 18n) {
  const known = new Map<string, { nonce: bigint; balance: bigint; codeHash: Uint8Array }>();
  const read = (of: Uint8Array) => known.get(toHex(of)) ?? { nonce: 0n, balance, codeHash: new Uint8Array(32) };
  const set = (of: Uint8Array, change: { nonce?: bigint; balance?: bigint }) =>
    known.set(toHex(of), { ...read(of), ...change });
  return { read, set };
}
