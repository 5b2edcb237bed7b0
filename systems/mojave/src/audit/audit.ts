/**
 * Audits the bridge by comparing Bitcoin's blocks with the rollup's. The sequencers' database supplies the bridge's
 * first address, its start height on Bitcoin, and the transfer that each mint on the rollup claims to
 * complete. Those claims are checked against the blocks.
 */

import { type AuditReport, audit, btc, type Difference } from "@coracle/bridge";
import { areEqual, type Bytes, type ChainView } from "@coracle/evm";
import type { Bitcoin, BlockRef } from "../bitcoin/client.ts";
import { BitcoinError, isPruned } from "../bitcoin/errors.ts";
import { decodeLocator } from "../bitcoin/follow.ts";
import { bitcoinKey, taprootOf } from "../bitcoin/keys.ts";
import { sumOf } from "../bridge/coins.ts";
import { custodyIn } from "../custody/record.ts";
import { parseCustody } from "../custody/setting.ts";
import { MojaveError } from "../errors.ts";
import { WEI_PER_SATOSHI } from "../records/mints.ts";
import { numberOf, recordNames } from "../records/names.ts";
import type { Records } from "../records/records.ts";
import { onSameChain } from "../settlement/same-chain.ts";
import { readBitcoin } from "./bitcoin.ts";
import { snapshotOf } from "./match.ts";
import { type RollupSide, readRollup } from "./rollup.ts";

export interface AuditSources {
  /** A freshly opened view of the rollup. It is closed once it is read, since scanning Bitcoin may take hours. */
  readonly view: ChainView;
  readonly records: Records;
  readonly bitcoin: Bitcoin;
  /** The unspent outputs of a script. */
  readonly unspent: (script: Bytes) => Promise<readonly Unspent[]>;
}

export interface Unspent {
  readonly txid: string;
  readonly height: number;
  readonly satoshis: bigint;
}

/**
 * Reads Bitcoin's tip right after the rollup's. So every mint's deposit is in range, and so is every payout's
 * withdrawal, which was committed at least one Bitcoin block earlier.
 */
export async function auditBridge({
  view,
  records,
  bitcoin: anyChainBitcoin,
  unspent,
}: AuditSources): Promise<AuditReport> {
  const bitcoin = onSameChain(anyChainBitcoin, {
    records,
    signal: new AbortController().signal,
    record: async () => undefined,
  });
  const read = async () => ({ ...bridgeStartIn(records), tip: await bitcoin.tip(), rollup: readRollup(view, records) });
  const { key, start, tip, rollup } = await read().finally(() => view.close());
  const custody = custodyIn(records);
  const vaults = custody ? parseCustody(custody, tip.chain).vaults : [];
  const { script } = vaults[0] ?? taprootOf(bitcoinKey(key, "deposits"), tip.chain);
  try {
    const report = audit(snapshotOf(rollup, await readBitcoin(bitcoin, script, start.height + 1, tip), tip.chain));
    const beforeStart = await depositsUpTo(start, () => unspent(script));
    const differences = [...report.differences, ...beforeStart.differences];
    const unchecked = [...(rollup.firstHeight > 1n ? [prunedBlocksNote(rollup)] : []), ...beforeStart.unchecked];
    const isClean = report.isClean && differences.length === 0;
    return { ...report, isClean, differences, ...(unchecked.length > 0 && { unchecked }) };
  } catch (error) {
    if (!isPruned(error)) throw error;
    const held = await balanceOf(countedVaults(records, script, vaults), unspent);
    return balanceOnlyReport(rollup, held, start);
  }
}

interface CountedVault {
  readonly script: Bytes;
  /** The height at which the next address took over. Later payments don't count: the old keys could spend them. */
  lastHeight: number;
}

/**
 * The bridge's addresses (vaults), oldest first. Coins move to the next vault in several transactions, and the records
 * learn of each only once it is confirmed. So former and planned vaults count too.
 */
function countedVaults(records: Records, first: Bytes, planned: readonly { readonly script: Bytes }[]): CountedVault[] {
  let vaults = [{ script: first, lastHeight: Infinity }];
  for (const [name, script] of records.list("vault/")) {
    (vaults.at(-1) as CountedVault).lastHeight = Number(numberOf(name));
    vaults = [...vaults.filter((vault) => !areEqual(vault.script, script)), { script, lastHeight: Infinity }];
  }
  for (const { script } of planned)
    if (!vaults.some((vault) => areEqual(vault.script, script))) vaults.push({ script, lastHeight: Infinity });
  return vaults;
}

/** A Bitcoin node runs one scan at a time. The newest vault comes first, or coins that move meanwhile would count twice. */
async function balanceOf(vaults: readonly CountedVault[], unspent: AuditSources["unspent"]): Promise<bigint> {
  let satoshis = 0n;
  for (const { script, lastHeight } of vaults.toReversed())
    satoshis += sumOf((await unspent(script)).filter(({ height }) => height <= lastHeight));
  return satoshis;
}

/** Finds deposits from before the bridge's start height. The bridge has never seen them, so they are still unspent. */
async function depositsUpTo(start: BlockRef, unspent: () => Promise<readonly Unspent[]>) {
  const differenceOf = ({ txid, height, satoshis }: Unspent): Difference => ({
    direction: "deposit",
    id: txid,
    problem: `paid ${btc(satoshis * WEI_PER_SATOSHI)} in block ${height}, but the bridge reads only blocks above ${start.height}`,
  });
  try {
    const coins = start.height === 0 ? [] : await unspent();
    return { differences: coins.filter(({ height }) => height <= start.height).map(differenceOf), unchecked: [] };
  } catch (error) {
    if (!(error instanceof BitcoinError)) throw error;
    return { differences: [], unchecked: [`deposits before the bridge began: ${error.message}`] };
  }
}

function bridgeStartIn(records: Records): { readonly key: Bytes; readonly start: BlockRef } {
  const [key, locator] = [records.get(recordNames.key), records.get(recordNames.bridgeLocator)];
  if (key && locator) return { key, start: decodeLocator(locator).at(-1) as BlockRef };
  throw new MojaveError("refused", "The bridge has never read Bitcoin. To see why: mojave-sequencer health");
}

const prunedBlocksNote = ({ firstHeight, prunedWithdrawals }: RollupSide): string =>
  `the rollup's blocks below ${firstHeight}, which are pruned: their credits were taken from the records, and their ${prunedWithdrawals} withdrawals were only counted`;

function balanceOnlyReport({ circulating, unbacked }: RollupSide, satoshis: bigint, start: BlockRef): AuditReport {
  const none = { deposits: [], credits: [], withdrawals: [], payouts: [], returns: [] };
  const report = audit({ ...none, held: satoshis * WEI_PER_SATOSHI, circulating, unbacked });
  const reason = `the Bitcoin node has pruned blocks above ${start.height}. Only the bridge's coins were compared with those in circulation`;
  return { ...report, unchecked: [`any transfer, or what is owed for those under way: ${reason}`] };
}
