/** Brings a restored backup up to the rollup's last commitment on Bitcoin, before it replaces anything. */
import { waitFor } from "@coracle/backup";
import { addressOfKey, type Bytes, type ChainNode } from "@coracle/evm";
import {
  type Commitments,
  type ComparedBackup,
  compare,
  findCommitments,
  missingCommitment,
} from "../backup/compare.ts";
import type { Bitcoin } from "../bitcoin/client.ts";
import { codeOf, MojaveError, messageOf } from "../errors.ts";
import { extendsHistory } from "../leader/key-history.ts";
import { accountsIn, keyHistoryIn } from "../leader/rotation.ts";
import type { Network } from "../network/network.ts";
import type { RecordStore } from "../records/records.ts";
import { hasReachedBitcoin } from "../records/stop.ts";
import { knowsLastCommitment } from "../settlement/status.ts";
import { rebuild } from "./backup.ts";
import { adoptKeyHistory } from "./keys.ts";
import { withProgress } from "./progress.ts";

export interface CatchUpOptions {
  readonly network: Network;
  /** Undefined if the sequencers have no Bitcoin node. */
  readonly bitcoin: Bitcoin | undefined;
  /** Says why that node may lack the newest blocks. */
  readonly findLag?: () => Promise<string | undefined>;
  /** The last batch that a sequencer has seen on Bitcoin. */
  readonly committedBatch?: number;
  /** The operator's key. It is used only if Bitcoin has a rotation that the backup lacks. */
  readonly key?: Bytes | undefined;
  /** How long to wait for the Bitcoin node, and for commitments in its mempool. */
  readonly timeoutMs: number;
  readonly log: (line: string) => void;
}

const CHAIN_RESET =
  "The Bitcoin chain for tests has begun anew since the backup, so its deposits are gone. Nodes stop at the first one, until you unset their BITCOIN_URL.";

/** Resolves with sentences for the operator. Rejects unless the chain then has all blocks that Bitcoin has. */
export async function catchUp(options: CatchUpOptions, node: ChainNode, records: RecordStore): Promise<string> {
  const { network, key, log } = options;
  const bitcoin = options.bitcoin && withProgress(options.bitcoin, log);
  const { head, reader: blocks } = node.chain;
  const [firstAccount] = accountsIn(records);
  if (!bitcoin && hasReachedBitcoin(records))
    throw new MojaveError("config", "This rollup settles on Bitcoin, but BITCOIN_URL is not set.");
  if (!bitcoin || !firstAccount)
    return "The rollup had not reached Bitcoin. Blocks that came after the backup are gone.";
  const backup: ComparedBackup = {
    chainId: network.chainId,
    firstAccount,
    height: head.number,
    time: Number(head.timestamp),
    records,
    hashAt: (height) => blocks.hashAt(height),
  };
  log("comparing the backup with Bitcoin");
  const { reader, fromHeight, known, isChainReset } = await minedCommitments(options, bitcoin, backup);
  const { committedHeight, obstacle } = compare(reader, backup, key ? [addressOfKey(key)] : []);
  if (obstacle) throw new MojaveError("refused", obstacle);
  if (!extendsHistory(keyHistoryIn(records), reader.keyHistory)) adoptKeyHistory(records, reader.keyHistory, key);
  if (committedHeight <= backup.height)
    return isChainReset ? CHAIN_RESET : "Bitcoin has no later block. Blocks that came after the backup are gone.";
  await rebuild({ network, bitcoin, fromHeight, known, log }, node, records);
  const { number } = node.chain.head;
  if (number < committedHeight)
    throw new MojaveError("refused", `Only blocks up to ${number} of ${committedHeight} were rebuilt. Try again.`);
  return `Blocks ${backup.height + 1n} to ${number} were rebuilt from Bitcoin. Later ones had no commitment, and are gone.`;
}

/** Waits for commitments in the mempool. The restored sequencers would replace their blocks, which stops the signers. */
async function minedCommitments(
  options: CatchUpOptions,
  bitcoin: Bitcoin,
  backup: ComparedBackup,
): Promise<Commitments> {
  let found: Commitments | undefined;
  let awaited = "";
  const isMined = async () => {
    found ??= await findCommitments(bitcoin, backup);
    const nodeLag = await options.findLag?.();
    await found.reader.update();
    const lag = nodeLag ?? missingCommitment(found, backup, options.committedBatch);
    if (lag) {
      awaited = `the Bitcoin node to catch up (${lag})`;
      return false;
    }
    awaited = "Bitcoin to mine the last commitment (--timeout waits longer)";
    const txid = found.reader.lastTxid;
    return !txid || !(await bitcoin.isSpent({ txid, index: 0 })) || knowsLastCommitment(backup.records, bitcoin);
  };
  const retryIfUnreachable = (error: unknown) => {
    if (codeOf(error) !== "unreachable") throw error;
    awaited = `the Bitcoin node (${messageOf(error)})`;
    return false;
  };
  await waitFor(
    options,
    () => awaited,
    () => isMined().catch(retryIfUnreachable),
  );
  return found as Commitments;
}
