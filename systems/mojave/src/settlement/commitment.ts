/**
 * @format mojave: A commitment on Bitcoin
 * One or more pairs of transactions. The *commit* transaction pays to a Taproot output with one script, and the
 * *reveal* transaction spends that output. The reveal's witness is a signature of 64 bytes, the script, and a control
 * block of 33 bytes with the leaf version 0xc0.
 *
 *     script  = <key> OP_CHECKSIG OP_0 OP_IF "mojave" <up to 520 bytes>... OP_ENDIF
 *     pieces  = [content, seal]                                                     all in RLP
 *     content = [chain id, batch, proof]                                            one batch
 *             | [chain id, [batch, proof, after, first, parent hash, part]]         a span of batches
 *     batch   = [number, first height, last height, parent hash, hash, state root]  the last one
 *     part    = [] | [keccak-256 of all data, index, count, data]
 *
 * `content` and `batch` are nested as encoded strings. `after` is the number of the batch before the span, and `first`
 * the span's first height. The seal is the sequencers' signature (r, s, parity) of the keccak-256 of the list ["mojave
 * commitment", key, content]. So nobody can publish a copy under another key. After a rotation, the key history follows
 * the seal, and is the signed list's fourth item.
 *
 * A reveal counts only if it continues the chain of transactions (`settlement/reader.ts`). A commitment counts once all
 * its parts have appeared in order. A later commitment to a batch replaces the earlier one, and all batches after it.
 * @since 0.1.0: spans, with data. New rollups use spans. In existing rollups, `IDLE_COMMIT_TIME` or `BITCOIN_DATA`
 * enables spans once no older sequencer follows the leader. Previews don't see spans: `verify-l1` fails, and a leader
 * that runs a preview commits the batches again, without data.
 * @since 0.2.0: a commit may set aside a reserve coin, and a reveal may have extra inputs. Older releases read both,
 * but can't raise such a reveal's fee.
 */
import { type Address, type Bytes, decodeRlp, encodeRlp, type Hash, type Rlp, toCanonicalInteger } from "@coracle/evm";
import { type Batch, decodeBatch, encodeBatch } from "../batch/batch.ts";
import { decodeEnvelope, encodeEnvelope, isBytes } from "../bitcoin/envelope.ts";
import { MojaveError } from "../errors.ts";
import { type KeyHistory, makeSeal, verifySeal } from "../leader/key-history.ts";
import { rlpReaders } from "../rlp.ts";

export interface Commitment {
  readonly chainId: bigint;
  /** The last batch. Its hash leads to all blocks before it. */
  readonly batch: Batch;
  /** Its proof, as the prover returned it. */
  readonly proof: Bytes;
  /** Undefined in the form for one batch. */
  readonly span?: Span;
  /** Undefined if the sequencers' key has never been rotated. It is part of the seal. */
  readonly keyHistory?: KeyHistory;
}

/** The consecutive batches that one commitment covers. They end with its `batch`. */
export interface Span {
  /** The number of the batch before the first; 0 at the rollup's beginning. */
  readonly after: bigint;
  /** The height of the first block, and the hash of the one before it. */
  readonly first: bigint;
  readonly parentHash: Hash;
  /** Undefined if the blocks' data is not published. */
  readonly part?: PayloadPart;
}

/** A chunk of the blocks' data, one per reveal. Each reveal repeats the commitment, which counts after the last. */
export interface PayloadPart {
  /** The hash of the data of all parts (`data/payload.ts`). */
  readonly id: Hash;
  /** Counted from 0. */
  readonly index: number;
  readonly count: number;
  readonly data: Bytes;
}

export const spanOf = ({ span, batch }: Commitment): Span =>
  span ?? { after: batch.number - 1n, first: batch.first, parentHash: batch.parentHash };

export interface FoundCommitment extends Commitment {
  /** The account that sealed it, or the first one of its key history. */
  readonly sequencer: Address;
}

export const PROTOCOL_ID: Bytes = Buffer.from("mojave");
const SIGNATURE_BYTES = 64;
/** The control block of a script that is alone in its tree. */
const CONTROL_BYTES = 33;
const TAPSCRIPT_VERSION = 0xc0;
/** Nodes relay transactions of up to 100,000 virtual bytes, and a byte in a witness counts as a quarter of one. */
const MAX_BYTES = 380_000;
const MAX_SCRIPT_BYTES = 400_000;
const MAX_PARTS = 256;
const RLP_LIMITS = { maxDepth: 3, maxItems: 16 };

const sealedFields = (content: Bytes, key: Bytes) => [Buffer.from("mojave commitment"), key, content];

/** `key` is the committer's public key; `sequencersKey` is private. Throws `invalid` if the proof is too large. */
export function commitmentScript(commitment: Commitment, key: Bytes, sequencersKey: Bytes): Bytes {
  const { batch } = commitment;
  const content = contentOf(commitment);
  const data = encodeRlp([content, makeSeal(sealedFields(content, key), sequencersKey, commitment.keyHistory)]);
  if (data.length > MAX_BYTES)
    throw new MojaveError("invalid", `The proof of batch ${batch.number} is too large for one Bitcoin transaction.`);
  return encodeEnvelope(key, PROTOCOL_ID, data);
}

function contentOf({ chainId, batch, proof, span }: Commitment): Bytes {
  if (!span) return encodeRlp([chainId, encodeBatch(batch), proof]);
  const { after, first, parentHash, part } = span;
  const data = part ? [part.id, part.index, part.count, part.data] : [];
  return encodeRlp([chainId, [encodeBatch(batch), proof, after, first, parentHash, data]]);
}

/**
 * The commitment that an input reveals. Undefined if it reveals none, whatever it contains.
 *
 * Bitcoin runs no script of an unknown leaf version, so anybody could reveal a copy in one. It also runs none for an
 * output of an unknown witness version, which the input does not show. See `RollupIdentity.firstReveal`.
 */
export function commitmentIn(witness: readonly Bytes[]): FoundCommitment | undefined {
  const [signature, script, control] = witness;
  // The lowest bit is the parity of the output's key (BIP 341).
  const isTapscript = control?.length === CONTROL_BYTES && ((control[0] ?? 0) & 0xfe) === TAPSCRIPT_VERSION;
  return witness.length === 3 && signature?.length === SIGNATURE_BYTES && isTapscript && script
    ? commitmentOf(script)
    : undefined;
}

export function commitmentOf(script: Bytes): FoundCommitment | undefined {
  if (script.length > MAX_SCRIPT_BYTES) return undefined;
  try {
    return parseCommitment(script);
  } catch {
    return undefined;
  }
}

function parseCommitment(script: Bytes): FoundCommitment | undefined {
  const { key, data } = decodeEnvelope(script, PROTOCOL_ID) ?? {};
  if (!data || !isBytes(key)) return undefined;
  const [content, seal] = listOf(decodeRlp(data, RLP_LIMITS)).map(bytesOf);
  if (!content || !seal) return undefined;
  const commitment = readContent(new Uint8Array(content));
  const sealer = verifySeal(sealedFields(content, key), commitment.chainId, seal);
  return (
    sealer && { ...commitment, sequencer: sealer.first, ...(sealer.keyHistory && { keyHistory: sealer.keyHistory }) }
  );
}

function readContent(content: Bytes): Commitment {
  const [id, ...rest] = listOf(decodeRlp(content, RLP_LIMITS));
  const [batch, proof, after, first, parentHash, part] = isBytes(rest[0]) ? rest : listOf(rest[0]);
  const chainId = toCanonicalInteger(bytesOf(id));
  const single = { chainId, batch: decodeBatch(bytesOf(batch).slice()), proof: bytesOf(proof).slice() };
  if (isBytes(rest[0])) return single;
  const span = { after: integerOf(after), first: integerOf(first), parentHash: hashOf(parentHash) };
  if (span.after >= single.batch.number || span.first < 1n || span.first > single.batch.last) throw malformed();
  return { ...single, span: listOf(part).length === 0 ? span : { ...span, part: readPart(listOf(part)) } };
}

function readPart([id, position, length, data]: readonly Rlp[]): PayloadPart {
  const [index, count] = [Number(integerOf(position)), Number(integerOf(length))];
  if (index >= count || count > MAX_PARTS) throw malformed();
  return { id: hashOf(id), index, count, data: bytesOf(data) };
}

const malformed = () => new MojaveError("invalid", "This is not a commitment.");

const { bytesOf, listOf, integerOf } = rlpReaders(malformed);

/** Copies it. A view would keep the whole reveal in memory. */
function hashOf(item: unknown): Hash {
  if (bytesOf(item).length === 32) return bytesOf(item).slice();
  throw malformed();
}
