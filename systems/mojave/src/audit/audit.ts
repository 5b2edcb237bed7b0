/**
 * Audits the bridge from the two chains. The records supply the bridge's key, the height on Bitcoin at which it began,
 * and the transfer that each credit claims to end. Those claims are checked against the blocks.
 */
import { type AuditReport, audit } from "@coracle/bridge";
import type { Bytes, ChainView } from "@coracle/evm";
import type { Bitcoin, Place } from "../bitcoin/client.ts";
import { BitcoinError } from "../bitcoin/errors.ts";
import { decodeTrail } from "../bitcoin/follow.ts";
import { bitcoinKey, taprootOf } from "../bitcoin/keys.ts";
import { onSameChain } from "../bitcoin/same-chain.ts";
import { MojaveError } from "../errors.ts";
import { recordNames } from "../records/names.ts";
import type { Records } from "../records/records.ts";
import { readBitcoin } from "./bitcoin.ts";
import { booksOf, WEI_PER_SATOSHI } from "./books.ts";
import { type RollupSide, readRollup } from "./rollup.ts";

export interface AuditSources {
  /** Opened just before. It is closed as soon as it has been read, since Bitcoin may take hours. */
  readonly view: ChainView;
  readonly records: Records;
  readonly bitcoin: Bitcoin;
  /** The satoshis that a script has in Bitcoin's unspent outputs. Asked only if blocks are pruned there. */
  readonly unspent: (script: Bytes) => Promise<bigint>;
}

/**
 * Bitcoin's tip is fixed right after the rollup's. So every credit has its deposit, and every payout its withdrawal,
 * which was committed at least one block of Bitcoin earlier.
 */
export async function auditBridge({ view, records, bitcoin: given, unspent }: AuditSources): Promise<AuditReport> {
  const bitcoin = onSameChain(given, { records, signal: new AbortController().signal, record: async () => undefined });
  const read = async () => ({ ...beginningIn(records), tip: await bitcoin.tip(), rollup: readRollup(view, records) });
  const { key, start, tip, rollup } = await read().finally(() => view.close());
  const { script } = taprootOf(bitcoinKey(key, "deposits"), tip.chain);
  try {
    const report = audit(booksOf(rollup, await readBitcoin(bitcoin, script, start.height + 1, tip), tip.chain));
    return rollup.firstHeight > 1n ? { ...report, unchecked: [prunedHere(rollup)] } : report;
  } catch (error) {
    if (!(error instanceof BitcoinError && error.message.includes("pruned data"))) throw error;
    return withoutTransfers(rollup, await unspent(script), start);
  }
}

function beginningIn(records: Records): { readonly key: Bytes; readonly start: Place } {
  const [key, trail] = [records.get(recordNames.key), records.get(recordNames.bridgeTrail)];
  if (key && trail) return { key, start: decodeTrail(trail).at(-1) as Place };
  throw new MojaveError("refused", "The bridge has never read Bitcoin. To see why: mojave-sequencer health");
}

const prunedHere = ({ firstHeight, prunedWithdrawals }: RollupSide): string =>
  `the rollup's blocks below ${firstHeight}, which are pruned: their credits were taken from the records, and their ${prunedWithdrawals} withdrawals were only counted`;

function withoutTransfers({ circulating, unbacked }: RollupSide, satoshis: bigint, start: Place): AuditReport {
  const none = { deposits: [], credits: [], withdrawals: [], payouts: [], returns: [] };
  const report = audit({ ...none, held: satoshis * WEI_PER_SATOSHI, circulating, unbacked });
  const reason = `the Bitcoin node has pruned blocks above ${start.height}. Only the bridge's coins were compared with those in circulation`;
  return { ...report, unchecked: [`any transfer, or what is owed for those under way: ${reason}`] };
}
