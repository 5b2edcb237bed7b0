/**
 * Audits the bridge by comparing Bitcoin's blocks with the rollup's. The sequencers' database supplies the bridge's
 * addresses, its start height on Bitcoin, and the transfer that each mint on the rollup claims to
 * complete. Those claims are checked against the blocks.
 */

import { type AuditReport, audit, type Difference } from "@coracle/bridge";
import { areEqual, type Bytes, type ChainView, toHex } from "@coracle/evm";
import { outpointOf } from "../bitcoin/block.ts";
import type { Bitcoin, BlockRef } from "../bitcoin/client.ts";
import { BitcoinError, isPruned } from "../bitcoin/errors.ts";
import { decodeLocator } from "../bitcoin/follow.ts";
import type { Unspent } from "../bitcoin/utxos.ts";
import { unsweptAt } from "../bridge/deposits/unswept.ts";
import { hasForgottenAddresses, watchedAddress } from "../bridge/deposits/watch-list.ts";
import { coinAt } from "../bridge/ledger/coins.ts";
import { scannedHeight } from "../bridge/ledger/payout.ts";
import { vaultWith } from "../bridge/ledger/vaults.ts";
import { shortfallIn } from "../bridge/status/health.ts";
import { vaultsIn } from "../custody/record.ts";
import { MojaveError } from "../errors.ts";
import { WEI_PER_SATOSHI } from "../records/mints.ts";
import { numberOf, recordNames, textIn } from "../records/names.ts";
import type { Records } from "../records/records.ts";
import { onSameChain } from "../settlement/same-chain.ts";
import { readBitcoin } from "./bitcoin.ts";
import { withCover } from "./cover.ts";
import { snapshotOf } from "./match.ts";
import { spentFindings, withFindings, withUnswept } from "./outside.ts";
import { type RollupSide, readRollup } from "./rollup.ts";
import type { OutsideCoin } from "./unswept.ts";

export interface AuditSources {
  /** A freshly opened view of the rollup. It is closed once it is read, since scanning Bitcoin may take hours. */
  readonly view: ChainView;
  readonly records: Records;
  readonly bitcoin: Bitcoin;
  /** The unspent outputs of these scripts. */
  readonly unspent: (...scripts: readonly Bytes[]) => Promise<readonly Unspent[]>;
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
  const read = async () => ({ ...progressIn(records), tip: await bitcoin.tip(), rollup: readRollup(view, records) });
  const { start, scanned, recordedShortfall, tip, rollup } = await read().finally(() => view.close());
  const planned = vaultsIn(records, tip.chain);
  const vaults = countedVaults(records, planned[0].script, planned);
  const scripts = vaults.map(({ script }) => script);
  try {
    const addresses = { vaults: scripts, accountAt: (script: Bytes) => watchedAddress(records, script)?.to };
    const side = await readBitcoin(bitcoin, planned[0].script, start.height + 1, tip, addresses);
    const snapshot = snapshotOf(rollup, side, tip.chain);
    // The coins may have been moved to a thief's vault.
    const address = vaultWith(planned, side.vaultScript)?.address;
    const isUndone = (id: string) => records.get(recordNames.uncredited("undone", id)) !== undefined;
    const report = address
      ? withCover(audit(snapshot), { snapshot, bitcoin: side, rollup, address, recordedShortfall, isUndone })
      : withFindings(audit(snapshot), { differences: [unknownVault(side.vaultScript)] });
    const early = await coinsUpTo(start, () => unspent(...scripts));
    const pruned = { unchecked: rollup.firstHeight > 1n ? [prunedBlocksNote(rollup)] : [] };
    const coins = [...early.coins.map((coin) => outsideCoin(records, coin)), ...side.unswept];
    const forgotten = {
      unchecked: hasForgottenAddresses(records) ? ["accounts' addresses that were forgotten unpaid"] : [],
    };
    const findings = [pruned, forgotten, early, spentFindings(side, records, tip.chain)];
    return findings.reduce<AuditReport>(withFindings, withUnswept(report, records, scanned, coins));
  } catch (error) {
    if (!isPruned(error)) throw error;
    const isOutside = (coin: Unspent) =>
      coin.isCoinbase || (coin.height <= scanned && !coinAt(records, outpointOf(coin)));
    const { held, outside } = await balanceOf(vaults, unspent, isOutside);
    const coins = outside.map((coin) => outsideCoin(records, coin));
    return withUnswept(balanceOnlyReport(rollup, held, start), records, scanned, coins);
  }
}

const unknownVault = (script: Bytes): Difference => ({
  direction: "withdrawal",
  id: "(a move)",
  problem: `has sent the coins to the script ${toHex(script)}, which is in no vault of CUSTODY`,
});

function outsideCoin(records: Records, coin: Unspent): OutsideCoin {
  const id = outpointOf(coin);
  return { ...coin, id, to: unsweptAt(records, id)?.to ?? "" };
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
async function balanceOf(
  vaults: readonly CountedVault[],
  unspent: AuditSources["unspent"],
  isOutside: (coin: Unspent) => boolean,
) {
  let held = 0n;
  const outside: Unspent[] = [];
  for (const { script, lastHeight } of vaults.toReversed())
    for (const coin of await unspent(script))
      if (coin.height > lastHeight || isOutside(coin)) outside.push(coin);
      else held += coin.satoshis;
  return { held, outside };
}

/** Finds payments from before the bridge's start height. */
async function coinsUpTo(start: BlockRef, unspent: () => Promise<readonly Unspent[]>) {
  try {
    const coins = start.height === 0 ? [] : await unspent();
    return { coins: coins.filter(({ height }) => height <= start.height), unchecked: [] };
  } catch (error) {
    if (!(error instanceof BitcoinError)) throw error;
    return { coins: [], unchecked: [`deposits before the bridge began: ${error.message}`] };
  }
}

/** The block before the first that the bridge has read, the height of the last, and what it lacked there. */
function progressIn(records: Records) {
  // Payouts for the blocks that are missing here would look like a shortfall, and a cover can't be taken back.
  const stopped = textIn(records, recordNames.stopped);
  if (stopped) throw new MojaveError("refused", `Nothing was audited, because the sequencers have stopped. ${stopped}`);
  const [key, locator] = [records.get(recordNames.key), records.get(recordNames.bridgeLocator)];
  const start = key && locator && decodeLocator(locator).at(-1);
  if (start) return { start, scanned: scannedHeight(records), recordedShortfall: shortfallIn(records) ?? 0n };
  throw new MojaveError("refused", "The bridge has never read Bitcoin. To see why: mojave-sequencer health");
}

const prunedBlocksNote = ({ firstHeight, prunedWithdrawals }: RollupSide): string =>
  `the rollup's blocks below ${firstHeight}, which are pruned: their credits were taken from the records, and their ${prunedWithdrawals} withdrawals were only counted`;

function balanceOnlyReport({ circulating, unbacked }: RollupSide, satoshis: bigint, start: BlockRef): AuditReport {
  const none = { deposits: [], credits: [], withdrawals: [], payouts: [], returns: [] };
  const report = audit({ ...none, held: satoshis * WEI_PER_SATOSHI, circulating, unbacked });
  const reason = `the Bitcoin node has pruned blocks above ${start.height}. Only the bridge's coins were compared with those in circulation`;
  const doubts = ["The cause decides which account to pay. Run this with BITCOIN_URL of a node that has all blocks"];
  const unchecked = [`any transfer, what is owed for those under way, or accounts' addresses: ${reason}`];
  return { ...report, unchecked, ...(!report.isClean && { cover: { payments: [], doubts } }) };
}
