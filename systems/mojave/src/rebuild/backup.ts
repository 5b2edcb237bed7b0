/** Rebuilds a rollup from Bitcoin as an ordinary backup. Once restored, sequencers go on after the last commitment. */

import { addressOfKey, type Bytes, ChainNode, openChain, toChecksumAddress } from "@coracle/evm";
import { writeBackup } from "../backup/copy.ts";
import { readHead } from "../backup/header.ts";
import { type Batch, encodeBatch, hasBatch } from "../batch/batch.ts";
import type { Bitcoin } from "../bitcoin/client.ts";
import { nextBlocks, startLocator } from "../bitcoin/follow.ts";
import { adoptMints } from "../bridge/blocks/rebuilt-mints.ts";
import { totalsIn } from "../bridge/ledger/draft.ts";
import { Checker } from "../checks/checker.ts";
import { vaultLookup } from "../custody/vault-lookup.ts";
import type { BlockData } from "../data/payload.ts";
import { MojaveError } from "../errors.ts";
import { forcedQueueChanges } from "../forced/queue.ts";
import { chainDirIn, recordsDirIn } from "../integrity/stores.ts";
import { epochOf } from "../leader/epoch.ts";
import { keyHistoryIn, sealingOf } from "../leader/rotation.ts";
import { sealBlock } from "../leader/seal.ts";
import type { Term } from "../leader/task.ts";
import type { Network } from "../network/network.ts";
import { activationIn } from "../records/activation.ts";
import { recordNames } from "../records/names.ts";
import { policyChange, policyIn } from "../records/policy.ts";
import type { RecordChange, RecordStore } from "../records/records.ts";
import { openRecords } from "../records/store.ts";
import { firstRecords } from "../sequencer/bootstrap.ts";
import { encodePosition, localRecordNames, positionIn } from "../sequencer/log-position.ts";
import { SequencerState } from "../sequencer/state.ts";
import { floorChange } from "../sequencer/version-floor.ts";
import { DEFAULT_CONFIRMATIONS, walletOf } from "../settlement/committer.ts";
import {
  type CommitterLedger,
  decodeLedger,
  encodeLedger,
  follow,
  type MinedTransaction,
} from "../settlement/ledger.ts";
import { CommitmentReader, type MinedCommitment, openReader } from "../settlement/reader.ts";
import { onSameChain } from "../settlement/same-chain.ts";
import { findWallet } from "../settlement/sign.ts";
import { derive } from "./derive.ts";
import { adoptKeyHistory, adoptTakeover } from "./keys.ts";
import { throttled } from "./progress.ts";
import { asSigners, commitmentsUpTo, explainBadCommitment, requireTakeoverFinal } from "./takeover.ts";

/** Maximum number of passes over Bitcoin. Dead sequencers have left only a few commitments still to be mined. */
const MAX_ROUNDS = 3;

export interface RebuildOptions {
  /** An empty folder for the work. It needs as much room as a sequencer's. */
  readonly dir: string;
  readonly network: Network;
  readonly bitcoin: Bitcoin;
  /** A height of Bitcoin before the committer got its first coins. Default: 0. */
  readonly fromHeight?: number | undefined;
  /** See `RollupIdentity.firstReveal`. */
  readonly firstReveal?: string | undefined;
  /** The sequencers' newest private key. Not needed with a `backup` that has it. */
  readonly key?: Bytes | undefined;
  /** An earlier backup. Only the blocks after it are rebuilt. */
  readonly backup?: AsyncIterable<Bytes> | undefined;
  /** After a takeover: the txid of the last commitment to keep. The new sequencers replace the later ones. */
  readonly lastCommitment?: string | undefined;
  /** Called with progress messages. */
  readonly log?: (text: string) => void;
}

/** Yields nothing until all blocks have the hashes on Bitcoin. Rejects as `derive` does, and with `missing` or `usage`. */
export async function* rebuildBackup(options: RebuildOptions): AsyncGenerator<Bytes> {
  const { dir, network, backup } = options;
  const chainDir = chainDirIn(dir);
  const chain = await openChain({ dir: chainDir, genesis: network.genesis, isTemporary: true });
  const records = openRecords(recordsDirIn(dir), { isTemporary: true });
  try {
    const node = new ChainNode(chain);
    if (backup) {
      const { head, rest } = await readHead(backup);
      await new SequencerState({ chainDir, node, records }).restore(head, rest);
    }
    await rebuild(options, node, records);
    await records.flush();
    yield* writeBackup({ state: new SequencerState({ chainDir, node, records }), node });
  } finally {
    await records.close();
    await chain.close();
  }
}

export interface ExtendOptions extends Omit<RebuildOptions, "dir" | "backup"> {
  /**
   * `Commitments.known`. The backup has the blocks and batches of the commitments up to it, so those are skipped, and
   * memory follows the backup's age instead of the rollup's.
   */
  readonly known?: MinedTransaction | undefined;
}

/** Adds what is on Bitcoin to a chain and its records, which are empty or from a backup. */
export async function rebuild(options: ExtendOptions, node: ChainNode, records: RecordStore): Promise<void> {
  const { network, fromHeight = 0, firstReveal, known, log } = options;
  const { chain } = node;
  const hasBackup = records.get(recordNames.key) !== undefined;
  requireKey(options, records);
  const record = async (changes: readonly RecordChange[]) => records.write(changes);
  const bitcoin = onSameChain(options.bitcoin, { records, record, signal: new AbortController().signal });
  log?.(`reading Bitcoin's blocks ${fromHeight} to ${(await bitcoin.tip()).height}`);
  const sequencer = keyHistoryIn(records)?.first ?? addressOfKey(records.get(recordNames.key) as Bytes);
  const vaultBefore = vaultLookup(bitcoin, () => activationIn(records));
  const rollup = { chainId: network.chainId, sequencer, firstReveal, vaultBefore };
  const reader = known ? CommitmentReader.after(bitcoin, rollup, known) : await openReader(bitcoin, rollup, fromHeight);
  const mustPay = asSigners(reader, vaultBefore);
  const checker = new Checker({ node, records, bitcoin, testCoins: network.testCoins, mustPay });
  await checker.resume();
  const ledger = await catchUp({ ...options, bitcoin, checker, reader, sequencer }, node, records);
  const { state, reason } = checker.status;
  log?.(state === "checked" ? "Bitcoin backs the credits since the checks began" : `checks: ${reason}`);
  // Delete the checker's records, which must not get into the backup.
  await checker.forget();
  records.write([[recordNames.settlement, encodeLedger(ledger)]]);
  // The next leader's epoch must be above that of every block.
  const { epoch, index } = positionIn(records, localRecordNames.recorded);
  const position = encodePosition({ epoch: Math.max(epoch, epochOf(chain.head)), index: index + 1 });
  const policy = policyIn(records);
  // Checks can't be switched off again. So unless the rollup had them, override the default with 0 (off).
  const checksFrom = hasBackup || records.get(recordNames.activation) ? policy.checksFrom : 0;
  records.write([
    [localRecordNames.recorded, position],
    [localRecordNames.flushed, position],
    floorChange(),
    // Publish block data from now on (0 is off): the backup may be from before that was switched on.
    policyChange({ ...policy, checksFrom, dataFrom: policy.dataFrom || 1 }),
  ]);
}

interface CatchUpOptions extends ExtendOptions {
  readonly checker: Checker;
  readonly reader: CommitmentReader;
  readonly sequencer: Bytes;
}

/**
 * Adds the blocks and batches on Bitcoin, and resolves with the committer's ledger. That can take hours. The restored
 * sequencers would replace a commitment that was mined meanwhile, so this repeats until there is no new one.
 */
async function catchUp(options: CatchUpOptions, node: ChainNode, records: RecordStore): Promise<CommitterLedger> {
  const { bitcoin, network, fromHeight = 0, lastCommitment, log, checker, reader, sequencer } = options;
  const { chain } = node;
  const keys = { records, key: records.get(recordNames.key) as Bytes };
  const readCommitments = async () => {
    await reader.update();
    const found = commitmentsUpTo(reader, lastCommitment);
    const [takeover, last] = [reader.pendingTakeover, found.at(-1)];
    if (takeover && last) adoptTakeover(records, takeover, last, options.key);
    else adoptKeyHistory(records, reader.keyHistory, options.key);
    return found;
  };
  const startHeight = chain.head.number;
  const report = throttled(log);
  const added = ({ mints }: BlockData) => {
    report(`rebuilt block ${chain.head.number} of ${commitments.at(-1)?.batch.last}`);
    const { key, keyHistory } = sealingOf(keys);
    const seal = sealBlock(chain.headHash, network.chainId, key, keyHistory);
    records.write([
      ...(mints.length > 0 ? adoptMints(records, mints) : []),
      ...forcedQueueChanges(chain.head),
      [recordNames.seal(chain.head.number), seal],
    ]);
  };
  let commitments = await readCommitments();
  for (let round = 0; round < MAX_ROUNDS; round++) {
    const last = commitments.at(-1);
    if (!last)
      throw new MojaveError(
        "missing",
        `Bitcoin has no commitment of ${toChecksumAddress(sequencer)} for chain ${network.chainId}. Check the key, --network and --from-height.`,
      );
    const { number, last: height } = last.batch;
    await derive({ bitcoin, node, added, checker, allowsOverdue: true }, commitments).catch((error) =>
      Promise.reject(explainBadCommitment(error, reader, chain)),
    );
    if (reader.pendingTakeover) requireTakeoverFinal(reader, records, height, chain.head.number);
    else if (height <= startHeight)
      throw new MojaveError(
        "refused",
        `The backup has all blocks that are on Bitcoin, up to ${height}. Restore it as it is.`,
      );
    if (height < chain.head.number)
      throw new MojaveError("refused", `A reorg has undone the commitments after block ${height}. Run this again.`);
    log?.(`blocks ${startHeight + 1n} to ${height} have the hashes on Bitcoin; looking for the committer's coins`);
    records.write(batchChanges(records, commitments));
    const ledger = await ledgerOf(bitcoin, keys, reader, fromHeight);
    // Commitments that were left out may have replaced earlier ones. The committer then makes those again.
    const end = ledger.minedTransactions.at(-1);
    if (lastCommitment ? end?.txid !== reader.lastTxid : end?.batch !== number)
      throw new MojaveError(
        "missing",
        `The committer's coins don't lead to batch ${number}. Run this again, with a --from-height before the committer got its first coins.`,
      );
    commitments = await readCommitments();
    if (commitments.at(-1)?.txid === last.txid) return ledger;
    log?.("Bitcoin's last commitment has changed meanwhile");
  }
  throw new MojaveError("refused", "Bitcoin keeps getting new commitments. Stop all sequencers, and run this again.");
}

function requireKey({ key: given }: Pick<RebuildOptions, "key">, records: RecordStore): void {
  const known = records.get(recordNames.key);
  const key = known ?? given;
  if (!key)
    throw new MojaveError(
      "usage",
      "The sequencers' key is not on Bitcoin. Set PRIVATE_KEY_FILE, or name any --backup.",
    );
  if (records.get(recordNames.bridgeLocator) && !totalsIn(records).isCurrent)
    throw new MojaveError(
      "refused",
      "The first version has led the bridge of this backup. Use one from after the upgrade.",
    );
  if (!known) records.write(firstRecords(key));
}

/** Bitcoin has only the last batch that each commitment covers. The sequencers need no others. */
function batchChanges(records: RecordStore, commitments: readonly MinedCommitment[]): readonly RecordChange[] {
  const last = commitments.at(-1)?.batch.number ?? 0n;
  const deletions = (["batch", "proof", "commitment"] as const).flatMap((kind) =>
    Array.from(records.list(`${kind}/`, { after: recordNames[kind](last) }), ([name]) => [name, undefined] as const),
  );
  const found = commitments.flatMap(({ batch, proof }): readonly RecordChange[] => [
    [recordNames.batch(batch.number), encodeBatch(batch)],
    [recordNames.proof(batch.number), proof],
  ]);
  return [...deletions, ...found];
}

/**
 * Rebuilds the committer's ledger. Without the end of its chain of transactions, the committer would commit all batches
 * again, or start a chain that nobody reads.
 */
async function ledgerOf(
  bitcoin: Bitcoin,
  keys: Pick<Term, "key" | "records">,
  reader: CommitmentReader,
  fromHeight: number,
) {
  const { records } = keys;
  const { chain } = await bitcoin.tip();
  const storedLedger = records.get(recordNames.settlement);
  const locator = await startLocator(bitcoin, fromHeight);
  let ledger: CommitterLedger = storedLedger
    ? decodeLedger(storedLedger)
    : { chain, confirmations: DEFAULT_CONFIRMATIONS, locator, coins: [], minedTransactions: [] };
  // The commitment chain begins in the wallet of the first key, which the operator may no longer have.
  const wallet = walletOf(keys, chain);
  const wallets = [...(wallet.former ?? []), wallet].map((each, index) => each?.script ?? reader.walletAt(index));
  const ledgerContext = {
    wallets,
    keyHistory: keyHistoryIn(records),
    hasBatch: (batch: Batch) => hasBatch(records, batch),
  };
  for (;;) {
    const step = await nextBlocks(bitcoin, ledger.locator);
    if (step.blocks.length === 0 && step.undoneAbove === undefined) break;
    ledger = follow(ledger, step, ledgerContext);
  }
  const coins = ledger.coins.filter(({ generation }) => findWallet(wallet, generation));
  return { ...ledger, coins };
}
