/** After a rotation, moves the old account's balance to the new one, and names the coins that can't be moved. */
import { addressOfKey, EMPTY, signTransaction, toChecksumAddress } from "@coracle/evm";
import { MojaveError, messageOf } from "../errors.ts";
import { accountAt, generationOf } from "../leader/key-history.ts";
import { keyAt, keyHistoryIn } from "../leader/rotation.ts";
import type { Records } from "../records/records.ts";
import type { Sequencer } from "../sequencer/open.ts";
import { suggestedTip } from "../settlement/fees.ts";
import { isSpendable } from "../settlement/pending-chain.ts";
import { recordedLedger } from "../settlement/status.ts";
import { positionOf } from "./pay.ts";

export interface SweepResult {
  /** What this call has paid to the new account. */
  readonly sweptWei: string;
  readonly warnings: readonly string[];
}

type Sources = Pick<Sequencer, "node" | "records" | "service">;

const TRANSFER_GAS = 21_000n;

/**
 * What can't be moved is a warning, and no reason to refuse the rotation: a thief of the key could then prevent it by
 * sending dust.
 */
export async function sweepFormerKey(sources: Sources): Promise<SweepResult> {
  const warnings = unconfirmedCoins(sources.records);
  try {
    return { sweptWei: String(await sweepAccount(sources)), warnings };
  } catch (error) {
    const warning = `The old account still has its balance. Run this again with the same key. The reason: ${messageOf(error)}`;
    return { sweptWei: "0", warnings: [warning, ...warnings] };
  }
}

async function sweepAccount({ node: { chain }, records, service }: Sources): Promise<bigint> {
  const keyHistory = keyHistoryIn(records);
  const key = keyHistory && keyAt(records, generationOf(keyHistory) - 1);
  if (!keyHistory || !key) return 0n;
  const { balance = 0n, nonce = 0n } = chain.state.account(addressOfKey(key)) ?? {};
  // With the tip as high as the fee cap, the fee is known exactly, and nothing is left. The new account gets the tip.
  const price = 2n * (chain.head.baseFeePerGas ?? 0n) + suggestedTip(records) + 1n;
  const value = balance - price * TRANSFER_GAS;
  if (value <= 0n) return 0n;
  const fees = { maxPriorityFeePerGas: price, maxFeePerGas: price, gasLimit: TRANSFER_GAS };
  const transfer = { to: accountAt(keyHistory), value, data: EMPTY, accessList: [] };
  const { encoded } = signTransaction({ type: 2, chainId: chain.forks.chainId, nonce, ...fees, ...transfer }, key);
  const { block, index } = await positionOf(chain, await service.pool.add(encoded));
  if (chain.reader.receipts(block)?.[index]?.status !== 0) return value;
  throw new MojaveError("refused", `${toChecksumAddress(transfer.to)} has code that refuses the payment.`);
}

function unconfirmedCoins(records: Records): readonly string[] {
  const ledger = recordedLedger(records);
  const newest = generationOf(keyHistoryIn(records));
  const coins = ledger?.coins.filter(
    (coin) => !coin.spentAt && (coin.generation ?? 0) < newest && !isSpendable(ledger, coin),
  );
  if (!coins?.length) return [];
  const satoshis = coins.reduce((sum, { value }) => sum + value, 0n);
  return [
    `${satoshis} satoshis at the committer's old address lack confirmations, and may stay there. Keep the old key.`,
  ];
}
