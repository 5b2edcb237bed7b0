/** Decides whose block signatures (seals) a node accepts: the rollup's first account, and its rotated successors. */

import { type Address, areEqual, type Bytes, type Chain, type Hash, toChecksumAddress, toHex } from "@coracle/evm";
import { checkerStoreIn } from "../checks/accounting.ts";
import { namedSuccessors } from "../checks/takeovers.ts";
import { MojaveError } from "../errors.ts";
import {
  accountAt,
  generationOf,
  hasSuccessor,
  isSameSuccessor,
  maySeal,
  type Sealer,
  successorsIn,
} from "../leader/key-history.ts";
import { keyHistoryIn } from "../leader/rotation.ts";
import { openBlockSeal } from "../leader/seal.ts";
import { recordNames } from "../records/names.ts";
import type { RecordStore } from "../records/records.ts";

/** A record that only this node has: the first account of the rollup whose blocks it accepts. */
export const SEALER = "node/sequencers-account";

export interface BlockOptions {
  readonly chain: Chain;
  readonly records: RecordStore;
  /** The sequencers' first account. Undefined: the one that the first seal names. */
  readonly sealer?: Address | undefined;
  /** An account whose takeover is believed without Bitcoin. */
  readonly successor?: Address | undefined;
}

/** Throws `invalid` unless the seal counts for a block of this height. */
export function requireSealer(options: BlockOptions, number: bigint, hash: Hash, seal: Bytes): Sealer {
  const { chain, records } = options;
  const found = openBlockSeal(hash, chain.reader.chainId, seal);
  const [first, known] = [options.sealer ?? records.get(SEALER), keyHistoryIn(records)];
  if (found && areEqual(found.first, first ?? found.first) && maySeal(found.keyHistory, number, known)) {
    // A node that knows no account yet believes the first seal, whatever it says.
    if (first) requireTakeover(options, number, found);
    return found;
  }
  const signer = found ? `signed by ${toHex(found.signer)}` : "not signed";
  const origin = found?.keyHistory ? `, whose rollup began with ${toHex(found.first)}` : "";
  const expected = known ? accountAt(known, number) : first;
  throw new MojaveError(
    "invalid",
    `Block ${number} is ${signer}${origin}, and the sequencers are ${expected && toHex(expected)}.`,
  );
}

function requireTakeover({ records, successor }: BlockOptions, number: bigint, { first, keyHistory }: Sealer): void {
  const claimed = successorsIn(keyHistory).at(-1);
  if (!claimed) return;
  const known = keyHistoryIn(records);
  // A seal that adds no takeover to the known history claims nothing new.
  if (successorsIn(keyHistory).length <= successorsIn(known).length) return;
  const isNamed =
    (successor && areEqual(successor, claimed.account)) ||
    namedSuccessors(checkerStoreIn(records), first).some((named) => isSameSuccessor(named, claimed));
  const isReplaced = successorsIn(known).some(({ account }) => areEqual(account, claimed.account));
  if (isNamed && !isReplaced && claimed.number > (successorsIn(known).at(-1)?.number ?? 0)) return;
  throw new MojaveError(
    "invalid",
    `Block ${number} says that signers have named the sequencers ${toChecksumAddress(claimed.account)}, which this node has not seen on Bitcoin. If the signers confirm it, set SEQUENCER_SUCCESSOR to that account.`,
  );
}

/** Says so if Bitcoin has a takeover, and no block here is from its account. The newest blocks may then be void. */
export function missedTakeover(records: RecordStore, first: Address | undefined): string | undefined {
  const named = first && namedSuccessors(checkerStoreIn(records), first).at(-1);
  const known = named && keyHistoryIn(records);
  if (!named || hasSuccessor(known, named) || named.number < (successorsIn(known).at(-1)?.number ?? 0))
    return undefined;
  return `signers have named new sequencers, ${toChecksumAddress(named.account)}. Follow those, with an empty folder if this node has blocks without a commitment`;
}

/** Keeps the rotations of a seal that `requireSealer` has accepted. */
export function rememberKeyHistory(records: RecordStore, { keyHistory }: Sealer): void {
  if (keyHistory && generationOf(keyHistory) > generationOf(keyHistoryIn(records)))
    records.write([[recordNames.keyHistory, keyHistory.encoded]]);
}
