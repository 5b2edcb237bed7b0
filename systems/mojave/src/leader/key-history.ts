/**
 * @format mojave: The key history
 * The history of the sequencers' key rotations. The sequencers' signatures ("seals") carry this history. The first
 * account always identifies the rollup. Each account signs a rotation that names the next account:
 *
 *     first account (20 bytes) | account (20) | first height (8) | signature (65) | account | ...
 *
 * After a rotation, every seal of a block or a commitment ends with these bytes. So whoever knows the first account can
 * verify any seal, without the blocks before it.
 *
 * A takeover (`settlement/takeover.ts`) replaces the signature with: takeover id (32) | takeover number (32) | 0xff.
 * Anybody can write those bytes. So whoever verifies a seal must also check the history's last takeover
 * (`successorsIn`) against Bitcoin.
 * @since 0.1.0: a rotation adds the records `lineage` (on nodes too), `later-key/` and `next-key`. `next-key` exists
 * until the leader switches to that key. The key's generation becomes the last field of coins and transactions in
 * `settlement`. Previews must never lead: they seal with the old key, and can't make commitments. The previews' nodes,
 * signers and `verify-l1` stop at the rotation. `rotate-key` is refused while any sequencer that follows the leader
 * runs a preview.
 * @since 0.2.0: a takeover, with its number in `settlement`, and the records `takeover/` and `replaced`. Older releases
 * stop earlier, at the rule `takeover`.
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
  toInteger,
  toWord,
} from "@coracle/evm";
import { SIGNATURE_BYTES, signatureOf, signerOf } from "../signature.ts";

export interface KeyRotation {
  readonly account: Address;
  /** From this block on, the account is the miner, and no earlier one may seal. */
  readonly firstHeight: bigint;
  /** Set if signers have named the account, and not the account before it. */
  readonly takeover?: Successor;
}

/** The account that a takeover names, with that takeover's number and id. */
export interface Successor {
  readonly account: Address;
  readonly number: number;
  readonly id: Hash;
}

export interface KeyHistory {
  readonly first: Address;
  /** Oldest first; at least one. */
  readonly rotations: readonly KeyRotation[];
  readonly encoded: Bytes;
}

/**
 * Each adds 93 bytes to every later seal.
 * @limit mojave: rotations of the sequencers' key | `rotate-key` is refused
 */
export const MAX_ROTATIONS = 32;
/** Takeovers may go beyond `MAX_ROTATIONS`, so that a thief of the key can't use up their room. */
export const MAX_GENERATION = 64;
/** Where a signature has its parity. */
const TAKEOVER_MARK = 0xff;
const ACCOUNT_BYTES = 20;
const HEIGHT_BYTES = 8;
const ROTATION_BYTES = ACCOUNT_BYTES + HEIGHT_BYTES + SIGNATURE_BYTES;

/** The number of rotations. */
export const generationOf = (keyHistory: KeyHistory | undefined): number => keyHistory?.rotations.length ?? 0;

/** The account that is the miner of this block. Without a height, the newest. */
export const accountAt = ({ first, rotations }: KeyHistory, height?: bigint): Address =>
  rotations.findLast(({ firstHeight }) => firstHeight <= (height ?? firstHeight))?.account ?? first;

/** Oldest first. */
export const successorsIn = (keyHistory: KeyHistory | undefined): readonly Successor[] =>
  keyHistory?.rotations.flatMap(({ takeover }) => takeover ?? []) ?? [];

export const isSameSuccessor = (a: Successor, b: Successor | undefined): boolean =>
  a.number === b?.number && areEqual(a.id, b.id) && areEqual(a.account, b.account);

export const hasSuccessor = (keyHistory: KeyHistory | undefined, successor: Successor): boolean =>
  successorsIn(keyHistory).some((each) => isSameSuccessor(each, successor));

/** Whether `later` has all rotations of `earlier`. */
export const extendsHistory = (later: KeyHistory | undefined, earlier: KeyHistory | undefined): boolean =>
  !earlier || (later !== undefined && areEqual(later.encoded.subarray(0, earlier.encoded.length), earlier.encoded));

/**
 * Whether a seal with `keyHistory` is valid at this height, for a node that has seen the history `known`. An outdated
 * key is valid only below the height at which the next one took over.
 */
export function maySeal(keyHistory: KeyHistory | undefined, height: bigint, known: KeyHistory | undefined): boolean {
  if (extendsHistory(keyHistory, known)) return true;
  const later = known?.rotations.slice(generationOf(keyHistory)) ?? [];
  return extendsHistory(known, keyHistory) && later.every(({ firstHeight }) => height < firstHeight);
}

/** The hash that a rotation's signature covers: a domain tag, the chain's id and all bytes before the signature. */
const rotationHash = (chainId: bigint, before: Bytes): Hash =>
  keccak256(encodeRlp([Buffer.from("mojave succession"), chainId, before]));

/** `key` is the private key of the newest account so far. */
export function withRotation(
  before: KeyHistory | undefined,
  next: KeyRotation,
  chainId: bigint,
  key: Bytes,
): KeyHistory {
  const first = before?.first ?? addressOfKey(key);
  const signed = concat(before?.encoded ?? first, next.account, toWord(next.firstHeight).subarray(-HEIGHT_BYTES));
  const encoded = concat(signed, signatureOf(rotationHash(chainId, signed), key));
  return { first, rotations: [...(before?.rotations ?? []), next], encoded };
}

export function withTakeover(
  before: KeyHistory | undefined,
  { first, account, id, number }: Successor & { readonly first: Address },
  firstHeight: bigint,
): KeyHistory {
  const height = toWord(firstHeight).subarray(-HEIGHT_BYTES);
  return decodeKeyHistory(
    concat(before?.encoded ?? first, account, height, id, toWord(number), Uint8Array.of(TAKEOVER_MARK)),
  );
}

/** Decodes without verifying, so use it only for this process's own database. */
export function decodeKeyHistory(bytes: Bytes): KeyHistory {
  const encoded = Uint8Array.from(bytes);
  const rotations: KeyRotation[] = [];
  for (let at = ACCOUNT_BYTES; at < encoded.length; at += ROTATION_BYTES) {
    const height = encoded.subarray(at + ACCOUNT_BYTES, at + ACCOUNT_BYTES + HEIGHT_BYTES);
    const account = encoded.slice(at, at + ACCOUNT_BYTES);
    const proof = encoded.subarray(at + ACCOUNT_BYTES + HEIGHT_BYTES, at + ROTATION_BYTES);
    const takeover = proof.at(-1) === TAKEOVER_MARK && {
      account,
      id: proof.slice(0, 32),
      number: Number(toInteger(proof.subarray(32, 64))),
    };
    rotations.push({ account, firstHeight: toInteger(height), ...(takeover && { takeover }) });
  }
  return { first: encoded.slice(0, ACCOUNT_BYTES), rotations, encoded };
}

/** A cache: nearly all seals have the same key history as the previous one. */
let lastVerified: { readonly chainId: bigint; readonly keyHistory: KeyHistory } | undefined;

/** Undefined unless each rotation is signed by the account before it, or claims a takeover. */
function verifiedKeyHistory(bytes: Bytes, chainId: bigint): KeyHistory | undefined {
  if (lastVerified?.chainId === chainId && areEqual(lastVerified.keyHistory.encoded, bytes))
    return lastVerified.keyHistory;
  const count = (bytes.length - ACCOUNT_BYTES) / ROTATION_BYTES;
  if (!Number.isInteger(count) || count < 1 || count > MAX_GENERATION) return undefined;
  const keyHistory = decodeKeyHistory(bytes);
  let before: KeyRotation = { account: keyHistory.first, firstHeight: 1n };
  for (const [index, next] of keyHistory.rotations.entries()) {
    const end = ACCOUNT_BYTES + (index + 1) * ROTATION_BYTES;
    const hash = rotationHash(chainId, bytes.subarray(0, end - SIGNATURE_BYTES));
    if (!next.takeover) {
      const signer = index < MAX_ROTATIONS && signerOf(hash, bytes.subarray(end - SIGNATURE_BYTES, end));
      if (!signer || !areEqual(signer, before.account) || next.firstHeight < before.firstHeight) return undefined;
    }
    before = next;
  }
  lastVerified = { chainId, keyHistory };
  return keyHistory;
}

/** What a seal signs: a domain tag, and then the content. */
type SealedFields = readonly (Bytes | bigint)[];

const sealedHash = (fields: SealedFields, keyHistory: KeyHistory | undefined): Hash =>
  keccak256(encodeRlp(keyHistory ? [...fields, keyHistory.encoded] : fields));

/** `key` is the private key of the key history's newest account. */
export function makeSeal(fields: SealedFields, key: Bytes, keyHistory?: KeyHistory): Bytes {
  const signature = signatureOf(sealedHash(fields, keyHistory), key);
  return keyHistory ? concat(signature, keyHistory.encoded) : signature;
}

export interface Sealer {
  /** The rollup's first account. Without a key history, it made the seal. */
  readonly first: Address;
  readonly signer: Address;
  readonly keyHistory: KeyHistory | undefined;
}

/** Undefined if a signature is invalid, or the seal is not by the newest account of its key history. */
export function verifySeal(fields: SealedFields, chainId: bigint, seal: Bytes): Sealer | undefined {
  const rest = seal.subarray(SIGNATURE_BYTES);
  const keyHistory = rest.length > 0 ? verifiedKeyHistory(rest, chainId) : undefined;
  if (rest.length > 0 && !keyHistory) return undefined;
  const signer = signerOf(sealedHash(fields, keyHistory), seal.subarray(0, SIGNATURE_BYTES));
  if (!signer || (keyHistory && !areEqual(signer, accountAt(keyHistory)))) return undefined;
  return { first: keyHistory?.first ?? signer, signer, keyHistory };
}
