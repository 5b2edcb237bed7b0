/** Withdrawals from the rollup, made through the contract BitcoinWithdrawals, which is part of the genesis. */
import { type Address, areEqual, type Genesis, keccak256, type Receipt, toHex, toInteger, toWord } from "@coracle/evm";
import { WITHDRAWALS_ADDRESS } from "../../rules/addresses.ts";
import { bitcoinWithdrawals } from "./contract.ts";
import { splitFeeLimit } from "./fee-limit.ts";

export { WITHDRAWALS_ADDRESS };

export interface Withdrawal {
  /** Counted from 0 without gaps. */
  readonly number: bigint;
  readonly from: Address;
  readonly satoshis: bigint;
  /** The Bitcoin address as the sender typed it. */
  readonly to: string;
  /** The limit of its fees in satoshis, if the sender has named one after the address. */
  readonly maxFee?: bigint | undefined;
}

const WORD = 32;
const topic = keccak256(Buffer.from("Withdrawal(uint256,address,uint256,string)"));

/** Returns the genesis with the contract added. */
export const withWithdrawals = (genesis: Genesis): Genesis => ({
  ...genesis,
  alloc: { ...genesis.alloc, [toHex(WITHDRAWALS_ADDRESS)]: { balance: "0x0", code: bitcoinWithdrawals.code } },
});

/** The withdrawals in a block, in order. Before the rule `withdrawal-fee-limit`, a limit makes an address invalid. */
export function withdrawalsIn(receipts: readonly Receipt[], hasFeeLimits: boolean): readonly Withdrawal[] {
  const logs = receipts.flatMap(({ logs }) => logs);
  return logs
    .filter(({ address, topics }) => areEqual(address, WITHDRAWALS_ADDRESS) && areEqual(topics[0] as Uint8Array, topic))
    .map(({ topics, data }) => {
      const [, number, from] = topics as [Uint8Array, Uint8Array, Uint8Array];
      // The data contains the amount, the offset of the text, its length, and the text.
      const length = Number(toInteger(data.subarray(2 * WORD, 3 * WORD)));
      const to = Buffer.from(data.subarray(3 * WORD, 3 * WORD + length)).toString("utf8");
      return {
        number: toInteger(number),
        from: from.slice(12),
        satoshis: toInteger(data.subarray(0, WORD)),
        ...(hasFeeLimits ? splitFeeLimit(to) : { to }),
      };
    });
}

/** ABI-encodes a call to the withdrawal contract's `withdraw(string)`. `to` is a Bitcoin address. */
export function withdrawalData(to: string): Uint8Array {
  const text = Buffer.from(to);
  const padded = Buffer.concat([text, Buffer.alloc((32 - (text.length % 32)) % 32)]);
  const selector = keccak256(Buffer.from("withdraw(string)")).subarray(0, 4);
  return Buffer.concat([selector, toWord(32), toWord(text.length), padded]);
}
