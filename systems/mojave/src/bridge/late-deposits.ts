/**
 * Late deposits: payments to a former address (vault) of the bridge. They can't be minted, since holders of the old
 * keys could take them back afterwards. So each is forwarded to the current vault, in a transaction that is an ordinary
 * deposit.
 */
import { type Bytes, fromHex, toHex } from "@coracle/evm";
import { type BitcoinTransaction, outpointOf } from "../bitcoin/block.ts";
import { recordNames } from "../records/names.ts";
import type { Records } from "../records/records.ts";
import { accountIn, receivedIn } from "./deposits.ts";
import { type Draft, decodeJson, encodeJson, walk, type YieldNow } from "./draft.ts";
import type { LateDeposit } from "./vault-moves.ts";

export interface StoredLateDeposit {
  readonly satoshis: string;
  readonly script: string;
  readonly to: string;
  readonly height: number;
  /** The transaction that has forwarded it, and the height of its block. */
  readonly spentBy?: string | undefined;
  readonly spentAt?: number | undefined;
}

const LATE = recordNames.late("");

/** A transaction's outputs to the scripts of former vaults (`earlier`). Empty if it names no rollup account. */
export function lateDepositsIn(transaction: BitcoinTransaction, earlier: readonly Bytes[], height: number) {
  const coins = earlier.flatMap((script) => receivedIn(transaction, script).map((coin) => ({ ...coin, script })));
  const to = coins.length > 0 && accountIn(transaction.outputs);
  return to ? coins.map((coin): LateDeposit => ({ ...coin, height, to: Uint8Array.from(to) })) : [];
}

/**
 * Records in the write batch `draft` which late deposits a transaction makes or spends. The transaction must be
 * confirmed, and spend none of the bridge's coins.
 */
export function applyLateDeposits(
  draft: Draft,
  transaction: BitcoinTransaction,
  earlier: readonly Bytes[],
  height: number,
) {
  for (const name of transaction.inputs.map((input) => LATE + outpointOf(input))) {
    const found = draft.get(name);
    if (found)
      draft.set(
        name,
        encodeJson({ ...decodeJson<StoredLateDeposit>(found), spentBy: transaction.id, spentAt: height }),
      );
  }
  for (const { outpoint, satoshis, script, to } of lateDepositsIn(transaction, earlier, height))
    draft.set(LATE + outpoint, encodeJson({ satoshis, script: toHex(script), to: toHex(to), height }));
}

/** After a Bitcoin reorg, reverts the deposits and spends above `height`. */
export const undoLateDeposits = (draft: Draft, height: number, yieldNow: YieldNow): Promise<void> =>
  walk({ records: draft, yieldNow }, LATE, (name, value) => {
    const late = decodeJson<StoredLateDeposit>(value);
    if (late.height > height) draft.delete(name);
    else if ((late.spentAt ?? 0) > height)
      draft.set(name, encodeJson({ ...late, spentBy: undefined, spentAt: undefined }));
  });

/** The late deposits that are not forwarded yet, largest first. */
export async function pendingLateDeposits(records: Records, yieldNow: YieldNow): Promise<readonly LateDeposit[]> {
  const waiting: LateDeposit[] = [];
  await walk({ records, yieldNow }, LATE, (name, value) => {
    const { satoshis, script, to, height, spentBy } = decodeJson<StoredLateDeposit>(value);
    const outpoint = name.slice(LATE.length);
    if (!spentBy)
      waiting.push({ outpoint, satoshis: BigInt(satoshis), script: fromHex(script), to: fromHex(to), height });
  });
  return waiting.sort((a, b) => Number(b.satoshis - a.satoshis));
}

/** The first late payment of this transaction. */
export function lateDeposit(records: Records, id: string): StoredLateDeposit | undefined {
  for (const [, value] of records.list(`${LATE}${id}:`, { limit: 1 })) return decodeJson(value);
  return undefined;
}
