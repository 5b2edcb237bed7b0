/** How far the sequencers have come, as a node that follows Bitcoin alone sees it. Signers act on this when they fail. */
import type { Address } from "@coracle/evm";
import type { KeyHistory } from "../leader/key-history.ts";
import type { CommitmentReader, TransactionLocation } from "../settlement/reader.ts";
import type { MinedTakeover } from "../settlement/takeover.ts";
import type { Milestones } from "./verified-commitments.ts";

/** How long sequencers may fail before signers name others, in confirmed blocks of Bitcoin. */
export const SILENCE_BLOCKS = 144;

export interface RollupProgress {
  /** The last confirmed block of Bitcoin that was read. */
  readonly bitcoinHeight: number;
  /** The rollup's first account, and all that it has had. */
  readonly first: Address;
  readonly accounts: readonly Address[];
  /** The commitment that has brought the newest verified block. Invalid and repeated ones are no progress. */
  readonly lastValid: TransactionLocation & { readonly block: bigint };
  /** As of that commitment. */
  readonly keyHistory: KeyHistory | undefined;
  /** Bitcoin's height of the oldest forced transaction that is overdue. */
  readonly forcedHeight: number | undefined;
  readonly takeover: MinedTakeover | undefined;
  /** Bitcoin's height of the first valid commitment with this block. */
  committedAt(block: bigint): number | undefined;
  /** The newest block with a valid commitment up to this height of Bitcoin. */
  committedBy(bitcoinHeight: number): bigint | undefined;
}

/** Undefined until a commitment is verified. */
export function rollupProgress(
  reader: CommitmentReader,
  milestones: Milestones,
  forcedHeight: number | undefined,
): RollupProgress | undefined {
  const { last } = milestones;
  const valid = last && reader.commitmentAt(last.index);
  if (!valid) return undefined;
  const [{ txid, height, hash, block }, { sequencer: first, keyHistory }] = [last, valid];
  const takeover = reader.lastTakeover;
  const later = [...(keyHistory?.rotations ?? []), ...(takeover ? [takeover] : [])];
  return {
    bitcoinHeight: reader.lastBlock?.height ?? 0,
    accounts: [first, ...later.map(({ account }) => account)],
    lastValid: { txid, height, hash, block },
    first,
    keyHistory,
    forcedHeight,
    takeover,
    committedAt: (wanted) => milestones.firstWith(wanted)?.height,
    committedBy: (limit) => milestones.lastBy(limit)?.block,
  };
}
