/**
 * Finds what an earlier rollup with the same key or vault has left on Bitcoin, however long ago.
 *
 * Sequencers that have lost their disks and their Lease look like a first installation, and their first reading covers
 * only the newest blocks. But a commitment chain ends in an unspent output of the committer's wallet, and deposits stay in
 * the vault. A new rollup would continue that chain, which replaces its blocks, and would credit those deposits again.
 */
import { type Address, areEqual, type Bytes, type ChainReader, EMPTY } from "@coracle/evm";
import type { Logger } from "@coracle/pod";
import type { Bitcoin } from "../bitcoin/client.ts";
import { BitcoinError, isPruned } from "../bitcoin/errors.ts";
import type { BitcoinAddress } from "../bitcoin/rpc.ts";
import { scanUnspent, type Unspent } from "../bitcoin/utxos.ts";
import { accountAt } from "../leader/key-history.ts";
import { type ForeignCommitment, foreignTo, USED_VAULT } from "./authority.ts";
import type { FoundCommitment } from "./commitment.ts";
import { type Coin, MAX_COINS } from "./ledger.ts";
import { readReveal } from "./reveal.ts";

export interface EarlierRollupSources {
  readonly bitcoin: Pick<Bitcoin, "hashAt" | "block">;
  /** Searches the node's unspent outputs. Default: only `coins` are known. */
  readonly unspentAt?: ((scripts: readonly Bytes[]) => Promise<readonly Unspent[]>) | undefined;
  readonly chain: Pick<ChainReader, "hashAt">;
  /** The sequencers' account, and their committer's script. */
  readonly account: Address;
  readonly wallet: Bytes;
  /** The committer's coins in the newest blocks. */
  readonly coins: readonly Coin[];
  /** The scripts of vaults whose addresses this rollup can't have given out. */
  readonly vaults: readonly Bytes[];
  readonly logger: Pick<Logger, "warn">;
}

type Output = Pick<Coin, "txid" | "index" | "height" | "value">;

/** Bitcoin Core's answers while another scan runs, and if it is shut down during this one. */
const TRANSIENT_RPC_CODES = [-8, -9];
const MAX_LOST_SCANS = 2;
export const UNSEEN = "an earlier rollup with this key or vault may go unseen";

/** Rejects with BitcoinError if a later attempt may succeed. */
export async function findEarlierRollup(sources: EarlierRollupSources): Promise<readonly ForeignCommitment[]> {
  const { chain, account, wallet, coins } = sources;
  const unspent = await scan(sources);
  const own = unspent.filter(({ script }) => areEqual(script, wallet));
  const found = own.length < unspent.length ? [USED_VAULT] : [];
  const outputs = [...coins, ...own.map((coin) => ({ ...coin, value: coin.satoshis }))];
  for (const output of possibleEnds(outputs)) {
    const { batch, sequencer = EMPTY, keyHistory } = (await commitmentOf(sources, output)) ?? {};
    if (areEqual(keyHistory ? accountAt(keyHistory) : sequencer, account))
      found.push(...[foreignTo(chain, batch, true) ?? []].flat());
  }
  return found;
}

/** Anybody can send small coins to the committer, so the largest come first. */
const possibleEnds = (outputs: readonly Output[]): readonly Output[] =>
  [...new Map(outputs.filter(({ index }) => index === 0).map((output) => [output.txid, output])).values()]
    .sort((a, b) => Number(b.value - a.value))
    .slice(0, MAX_COINS);

async function scan({ unspentAt, wallet, vaults, logger }: EarlierRollupSources): Promise<readonly Unspent[]> {
  try {
    return (await unspentAt?.([wallet, ...vaults])) ?? [];
  } catch (error) {
    if (!(error instanceof BitcoinError) || isTransient(error)) throw error;
    logger.warn(`${UNSEEN}, because the Bitcoin node refuses scantxoutset`, { reason: error.message });
    return [];
  }
}

/** Each scan costs the node minutes, so none follows once a gateway has shown that it lets no result through. */
export function boundedScan(address: BitcoinAddress) {
  const lost: BitcoinError[] = [];
  return async (scripts: readonly Bytes[], signal?: AbortSignal): Promise<readonly Unspent[]> => {
    if (lost.length >= MAX_LOST_SCANS)
      throw new BitcoinError(
        "lost",
        `The search for an earlier rollup was given up after ${lost.length} attempts. ${lost.at(-1)?.message} Then restart the sequencers. If no rollup has ever had this key or vault, you may set BITCOIN_SKIP_SCAN=true instead.`,
      );
    return scanUnspent(address, scripts, signal).catch((error: unknown) => {
      if (error instanceof BitcoinError && error.kind === "lost") lost.push(error);
      throw error;
    });
  };
}

export const skippedScan = (logger: Pick<Logger, "warn">) => async (): Promise<readonly Unspent[]> => {
  logger.warn(`${UNSEEN}, because BITCOIN_SKIP_SCAN is set`);
  return [];
};

const isTransient = ({ code, rpcCode = 0 }: BitcoinError): boolean =>
  code === "unreachable" || TRANSIENT_RPC_CODES.includes(rpcCode);

async function commitmentOf(
  { bitcoin, logger }: EarlierRollupSources,
  { txid, height }: Output,
): Promise<FoundCommitment | undefined> {
  try {
    return await readReveal(bitcoin, { txid, height });
  } catch (error) {
    if (!isPruned(error)) throw error;
    logger.warn(`${UNSEEN}, because the Bitcoin node has pruned a block that pays the committer`, { height });
  }
  return undefined;
}
