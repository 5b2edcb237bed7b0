/** Decides whose block signatures (seals) a node accepts: the rollup's first account, and its rotated successors. */
import { type Address, areEqual, type Bytes, type Chain, type Hash, toHex } from "@coracle/evm";
import { MojaveError } from "../errors.ts";
import { accountAt, generationOf, maySeal, type Sealer } from "../leader/key-history.ts";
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
}

/** Throws `invalid` unless the seal counts for a block of this height. */
export function requireSealer(options: BlockOptions, number: bigint, hash: Hash, seal: Bytes): Sealer {
  const { chain, records } = options;
  const found = openBlockSeal(hash, chain.reader.chainId, seal);
  const [first, known] = [options.sealer ?? records.get(SEALER), keyHistoryIn(records)];
  if (found && areEqual(found.first, first ?? found.first) && maySeal(found.keyHistory, number, known)) return found;
  const signer = found ? `signed by ${toHex(found.signer)}` : "not signed";
  const origin = found?.keyHistory ? `, whose rollup began with ${toHex(found.first)}` : "";
  const expected = known ? accountAt(known, number) : first;
  throw new MojaveError(
    "invalid",
    `Block ${number} is ${signer}${origin}, and the sequencers are ${expected && toHex(expected)}.`,
  );
}

/** Keeps the rotations of a seal that `requireSealer` has accepted. */
export function rememberKeyHistory(records: RecordStore, { keyHistory }: Sealer): void {
  if (keyHistory && generationOf(keyHistory) > generationOf(keyHistoryIn(records)))
    records.write([[recordNames.keyHistory, keyHistory.encoded]]);
}
