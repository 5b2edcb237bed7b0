/**
 * Late deposits: payments to a former address (vault) of the bridge. They can't be minted, since holders of the old
 * keys could take them back afterwards. So each is forwarded to the current vault, in a transaction that is an ordinary
 * deposit. Signers index them for leaders before 0.2.0, which name no block. The leader has them in `unswept.ts`.
 */
import type { Bytes } from "@coracle/evm";
import type { BitcoinTransaction } from "../../bitcoin/block.ts";
import type { LateDeposit } from "../transactions/vault-moves.ts";
import { accountIn, receivedIn } from "./deposits.ts";

/** A transaction's outputs to the scripts of former vaults (`earlier`). Empty if it names no rollup account. */
export function lateDepositsIn(transaction: BitcoinTransaction, earlier: readonly Bytes[], height: number) {
  const coins = earlier.flatMap((script) => receivedIn(transaction, script).map((coin) => ({ ...coin, script })));
  const to = coins.length > 0 && accountIn(transaction.outputs);
  return to ? coins.map((coin): LateDeposit => ({ ...coin, height, to: Uint8Array.from(to) })) : [];
}
