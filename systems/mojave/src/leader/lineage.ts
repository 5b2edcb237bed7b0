/**
 * The accounts that have sealed for the sequencers, once their key has been rotated. The first one stays the rollup's
 * name. Each has signed a succession that names the next:
 *
 *     first account (20 bytes) | account (20) | first height (8) | signature (65) | account | ...
 *
 * From then on, every seal of a block or a commitment ends with these bytes. So whoever knows the first account can
 * check any one of them, without the blocks before it.
 */
import {
  type Address,
  addressOfKey,
  areEqual,
  type Bytes,
  concat,
  encodeRlp,
  type Hash,
  keccak256,
  recoverAddress,
  sign,
  toInteger,
  toWord,
} from "@coracle/evm";

export interface Succession {
  readonly account: Address;
  /** From this block on, the account is the miner, and no earlier one may seal. */
  readonly firstHeight: bigint;
}

export interface Lineage {
  readonly first: Address;
  /** Oldest first; at least one. */
  readonly successions: readonly Succession[];
  readonly encoded: Bytes;
}

/** Each adds 93 bytes to every later seal. */
export const MAX_SUCCESSIONS = 32;
const SIGNATURE_BYTES = 65;
const ACCOUNT_BYTES = 20;
const HEIGHT_BYTES = 8;
const SUCCESSION_BYTES = ACCOUNT_BYTES + HEIGHT_BYTES + SIGNATURE_BYTES;

/** The number of rotations. */
export const generationOf = (lineage: Lineage | undefined): number => lineage?.successions.length ?? 0;

/** The account that is the miner of this block. Without a height, the newest. */
export const accountAt = ({ first, successions }: Lineage, height?: bigint): Address =>
  successions.findLast(({ firstHeight }) => firstHeight <= (height ?? firstHeight))?.account ?? first;

/** Whether `later` has all successions of `earlier`. */
export const continues = (later: Lineage | undefined, earlier: Lineage | undefined): boolean =>
  !earlier || (later !== undefined && areEqual(later.encoded.subarray(0, earlier.encoded.length), earlier.encoded));

/** Whether a seal with this lineage counts for a block, for somebody who has seen the lineage `known`. */
export function maySeal(lineage: Lineage | undefined, height: bigint, known: Lineage | undefined): boolean {
  if (continues(lineage, known)) return true;
  const next = known?.successions[generationOf(lineage)];
  return next !== undefined && continues(known, lineage) && height < next.firstHeight;
}

function signatureOf(hash: Hash, key: Bytes): Bytes {
  const { r, s, yParity } = sign(hash, key);
  return concat(toWord(r), toWord(s), Uint8Array.of(yParity));
}

function signerOf(hash: Hash, signature: Bytes): Address | undefined {
  if (signature.length !== SIGNATURE_BYTES) return undefined;
  const [r, s] = [toInteger(signature.subarray(0, 32)), toInteger(signature.subarray(32, 64))];
  return recoverAddress(hash, { r, s, yParity: signature[64] as number });
}

/** A succession's signature covers all bytes before it. */
const successionHash = (chainId: bigint, before: Bytes): Hash =>
  keccak256(encodeRlp([Buffer.from("mojave succession"), chainId, before]));

/** `key` is the private key of the newest account so far. */
export function withSuccession(before: Lineage | undefined, next: Succession, chainId: bigint, key: Bytes): Lineage {
  const first = before?.first ?? addressOfKey(key);
  const signed = concat(before?.encoded ?? first, next.account, toWord(next.firstHeight).subarray(-HEIGHT_BYTES));
  const encoded = concat(signed, signatureOf(successionHash(chainId, signed), key));
  return { first, successions: [...(before?.successions ?? []), next], encoded };
}

/** Checks nothing: it is for a member's own records. */
export function decodeLineage(bytes: Bytes): Lineage {
  const encoded = Uint8Array.from(bytes);
  const successions: Succession[] = [];
  for (let at = ACCOUNT_BYTES; at < encoded.length; at += SUCCESSION_BYTES) {
    const height = encoded.subarray(at + ACCOUNT_BYTES, at + ACCOUNT_BYTES + HEIGHT_BYTES);
    successions.push({ account: encoded.slice(at, at + ACCOUNT_BYTES), firstHeight: toInteger(height) });
  }
  return { first: encoded.slice(0, ACCOUNT_BYTES), successions, encoded };
}

/** Nearly all seals have the same lineage as the one before. */
let lastVerified: { readonly chainId: bigint; readonly lineage: Lineage } | undefined;

/** Undefined unless each succession is signed by the account before it. */
function verifiedLineage(bytes: Bytes, chainId: bigint): Lineage | undefined {
  if (lastVerified?.chainId === chainId && areEqual(lastVerified.lineage.encoded, bytes)) return lastVerified.lineage;
  const count = (bytes.length - ACCOUNT_BYTES) / SUCCESSION_BYTES;
  if (!Number.isInteger(count) || count < 1 || count > MAX_SUCCESSIONS) return undefined;
  const lineage = decodeLineage(bytes);
  let before: Succession = { account: lineage.first, firstHeight: 1n };
  for (const [index, next] of lineage.successions.entries()) {
    const end = ACCOUNT_BYTES + (index + 1) * SUCCESSION_BYTES;
    const hash = successionHash(chainId, bytes.subarray(0, end - SIGNATURE_BYTES));
    const signer = signerOf(hash, bytes.subarray(end - SIGNATURE_BYTES, end));
    if (!signer || !areEqual(signer, before.account) || next.firstHeight < before.firstHeight) return undefined;
    before = next;
  }
  lastVerified = { chainId, lineage };
  return lineage;
}

/** What a seal signs: a word for its purpose, and then the content. */
type Sealed = readonly (Bytes | bigint)[];

const sealedHash = (fields: Sealed, lineage: Lineage | undefined): Hash =>
  keccak256(encodeRlp(lineage ? [...fields, lineage.encoded] : fields));

/** `key` is the private key of the lineage's newest account. */
export function makeSeal(fields: Sealed, key: Bytes, lineage?: Lineage): Bytes {
  const signature = signatureOf(sealedHash(fields, lineage), key);
  return lineage ? concat(signature, lineage.encoded) : signature;
}

export interface Sealer {
  /** The rollup's first account. Without a lineage, it made the seal. */
  readonly first: Address;
  readonly signer: Address;
  readonly lineage: Lineage | undefined;
}

/** Undefined if a signature is invalid, or the seal is not by the newest account of its lineage. */
export function openSeal(fields: Sealed, chainId: bigint, seal: Bytes): Sealer | undefined {
  const rest = seal.subarray(SIGNATURE_BYTES);
  const lineage = rest.length > 0 ? verifiedLineage(rest, chainId) : undefined;
  if (rest.length > 0 && !lineage) return undefined;
  const signer = signerOf(sealedHash(fields, lineage), seal.subarray(0, SIGNATURE_BYTES));
  if (!signer || (lineage && !areEqual(signer, accountAt(lineage)))) return undefined;
  return { first: lineage?.first ?? signer, signer, lineage };
}
