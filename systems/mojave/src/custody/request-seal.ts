/**
 * Deposed sequencers still have the signers' token, and could outbid or pin their successors' payouts. So after a
 * takeover, each request carries a seal of the present key. Pure.
 *
 * The seal covers the txid, and a signer signs no other transaction. So a replay gets only what the leader has asked for.
 */
import { areEqual, type Bytes } from "@coracle/evm";
import {
  extendsHistory,
  hasSuccessor,
  isSameSuccessor,
  type KeyHistory,
  makeSeal,
  type Successor,
  successorsIn,
  verifySeal,
} from "../leader/key-history.ts";
import type { SignRequest } from "./protocol.ts";

interface Sealing {
  readonly key: Bytes;
  readonly keyHistory: KeyHistory | undefined;
}

/** The sequencers, as Bitcoin's confirmed blocks show them. */
interface KnownSequencers {
  readonly first: Bytes;
  readonly takeover: Successor | undefined;
  readonly keyHistory: KeyHistory | undefined;
}

const fieldsOf = (request: SignRequest, chainId: bigint) => [
  Buffer.from("mojave signing request"),
  chainId,
  Buffer.from(request.kind === "accept" ? request.address : request.txid),
];

export function sealRequest(request: SignRequest, chainId: bigint, { key, keyHistory }: Sealing): SignRequest {
  if (successorsIn(keyHistory).length === 0) return request;
  return { ...request, seal: Buffer.from(makeSeal(fieldsOf(request, chainId), key, keyHistory)).toString("hex") };
}

/** Before any takeover the token is enough, since leaders of earlier releases make no seal. */
export function isFromPresentSequencers(request: SignRequest, chainId: bigint, known: KnownSequencers): boolean {
  const { first, takeover, keyHistory } = known;
  if (!takeover) return true;
  const sealer = verifySeal(fieldsOf(request, chainId), chainId, Buffer.from(request.seal ?? "", "hex"));
  // Anybody can append a takeover to a key history, so the true one must be the last.
  if (!sealer || !areEqual(sealer.first, first) || !isSameSuccessor(takeover, successorsIn(sealer.keyHistory).at(-1)))
    return false;
  return !hasSuccessor(keyHistory, takeover) || extendsHistory(sealer.keyHistory, keyHistory);
}
