/** Reads the bridge's mints and withdrawals from the rollup's blocks and state, for the audit. */
import { areEqual, type ChainView, EMPTY_ROOT, type Hash, mayContain, toHex } from "@coracle/evm";
import { withdrawalCount } from "../bridge/ledger/cursors.ts";
import { WITHDRAWALS_ADDRESS, type Withdrawal, withdrawalsIn } from "../bridge/withdrawals/withdrawals.ts";
import { MojaveError } from "../errors.ts";
import { firstHeight } from "../records/first-height.ts";
import { decodeMint, nextMintNumber, origins } from "../records/mints.ts";
import { recordNames } from "../records/names.ts";
import type { Records } from "../records/records.ts";
import { isActive } from "../rules/rules.ts";

export interface MintEntry {
  readonly index: bigint;
  readonly origin: bigint;
  readonly to: string;
  readonly wei: bigint;
  /** The deposit or the withdrawal that the records name for it. The audit checks that it exists and fits. */
  readonly source: string | undefined;
}

export interface RollupSide {
  readonly mints: readonly MintEntry[];
  readonly withdrawals: readonly Withdrawal[];
  /** Blocks below this height are pruned. Their mints are from the records, and their withdrawals are only counted. */
  readonly firstHeight: bigint;
  readonly prunedWithdrawals: number;
  /** In wei. */
  readonly circulating: bigint;
  readonly unbacked: bigint;
}

const WEI_PER_GWEI = 10n ** 9n;

export function readRollup(view: Omit<ChainView, "close">, records: Records): RollupSide {
  const { reader, newest, state } = view;
  const first = firstHeight(view);
  const recordOf = (index: bigint) => {
    const found = records.get(recordNames.mint(index));
    return found && decodeMint(found);
  };
  const mints: MintEntry[] = [];
  const withdrawals: Withdrawal[] = [];
  for (let height = first; height <= newest.number; height++) {
    const hash = required(reader.hashAt(height), height) as Hash;
    const { withdrawalsRoot = EMPTY_ROOT, logsBloom } = required(reader.header(hash), height);
    // Mints are stored in the block's EIP-4895 `withdrawals` field.
    const blockMints = areEqual(withdrawalsRoot, EMPTY_ROOT) ? [] : required(reader.block(hash)?.withdrawals, height);
    for (const { index, validatorIndex: origin, address, amount } of blockMints)
      mints.push({ index, origin, to: toHex(address), wei: amount * WEI_PER_GWEI, source: recordOf(index)?.source });
    if (mayContain(logsBloom, WITHDRAWALS_ADDRESS))
      withdrawals.push(
        ...withdrawalsIn(required(reader.receipts(hash), height), isActive(reader, "withdrawal-fee-limit", height)),
      );
  }
  const pruned: MintEntry[] = [];
  const end = first > 1n ? (mints[0]?.index ?? nextMintNumber(records)) : 0n;
  for (let index = 0n; index < end; index++) {
    const { origin, to, gwei, source } = recordOf(index) ?? {};
    if (origin !== undefined && to && gwei !== undefined)
      pruned.push({ index, origin, to: toHex(to), wei: gwei * WEI_PER_GWEI, source });
  }
  const all = [...pruned, ...mints];
  const supply = view.supply();
  return {
    mints: all,
    withdrawals,
    firstHeight: first,
    prunedWithdrawals: first > 1n ? Number(withdrawalCount(state)) - withdrawals.length : 0,
    // Withdrawn coins stay in the withdrawal contract for ever, so they are out of circulation.
    circulating: supply.newest - (state.account(WITHDRAWALS_ADDRESS)?.balance ?? 0n),
    unbacked: all.reduce((sum, { origin, wei }) => (origin === origins.testCoins ? sum + wei : sum), supply.first),
  };
}

function required<T>(part: T | undefined, height: bigint): T {
  if (part !== undefined) return part;
  throw new MojaveError("missing", `Block ${height} is not on this sequencer's disk. Audit in another one's pod.`);
}
