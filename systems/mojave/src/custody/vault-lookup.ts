/**
 * Finds out from Bitcoin alone which vault held the coins at a height, to judge a takeover. The activation message names
 * the first vault, and each move the next. That takes a second pass over Bitcoin, so nothing is read until it is asked.
 */
import { fromHex } from "@coracle/evm";
import type { BlockSource } from "../bitcoin/follow.ts";
import { Draft } from "../bridge/ledger/draft.ts";
import { decodePayload } from "../data/payload.ts";
import { codeOf } from "../errors.ts";
import { type Activation, activationIn, appendActivationPiece } from "../records/activation.ts";
import { origins } from "../records/mints.ts";
import { type MinedCommitment, readPayload, type VaultLookup } from "../settlement/reader.ts";
import { VaultReader, type VaultState } from "./reader.ts";

export interface VaultHistory extends VaultLookup {
  /** As of the last lookup. Undefined before the first. */
  readonly state: () => VaultState | undefined;
}

/** `known` returns the activation message if the caller has its block. Otherwise the commitments are searched for it. */
export function vaultLookup(bitcoin: BlockSource, known?: () => Activation | undefined): VaultHistory {
  let reader: VaultReader | undefined;
  const lookup: VaultLookup = async (height, commitments) => {
    if (!reader) {
      const activation = known?.() ?? (await findActivation(bitcoin, commitments));
      if (!activation) return undefined;
      reader = new VaultReader(bitcoin, fromHex(activation.script), activation.start);
    }
    return reader.vaultBefore(height);
  };
  return Object.assign(lookup, { state: () => reader?.state });
}

/** The first one counts, also in a commitment that was replaced: a thief of the key must not name another vault. */
async function findActivation(bitcoin: BlockSource, commitments: Iterable<MinedCommitment>) {
  const pieces = new Draft({ get: () => undefined, list: () => [] });
  for (const commitment of commitments) {
    if (commitment.parts.length === 0) continue;
    const blocks = await readPayload(bitcoin, commitment)
      .then(decodePayload)
      .catch((error: unknown) => (codeOf(error) === "invalid" ? [] : Promise.reject(error)));
    for (const { origin, gwei, to } of blocks.flatMap(({ mints }) => mints))
      if (origin === origins.activation && gwei === 0n) pieces.set(...appendActivationPiece(pieces, to));
    const activation = activationIn(pieces);
    if (activation) return activation;
  }
  return undefined;
}
