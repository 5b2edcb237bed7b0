/**
 * Checks signatures and lock times for one input of a transaction. These are the only parts of a script that depend on
 * the transaction.
 */
import type { Transaction, TxInput } from "../primitives/transaction.ts";
import { isTweakedKey, verifyEcdsa, verifySchnorr } from "./curve.ts";
import type { ScriptResult } from "./script-error.ts";
import { parseDerLax } from "./signature-encoding.ts";
import { legacySignatureHash, segwitSignatureHash } from "./signature-hash.ts";
import type { SpendContext } from "./spend-context.ts";
import { type TapscriptContext, taprootSignatureHash } from "./taproot.ts";

export interface TaprootContext {
  readonly annex?: Buffer | undefined;
  readonly tapscript?: TapscriptContext | undefined;
}

/** The interpreter's view of its input. Another implementation lets scripts run without a transaction. */
export interface Checker {
  /** `signature` includes its hash type, as in a script. */
  checkEcdsa(signature: Buffer, key: Buffer, scriptCode: Buffer, isWitness: boolean): boolean;
  checkSchnorr(signature: Buffer, key: Buffer, context: TaprootContext): ScriptResult;
  checkTweak(outputKey: Buffer, parity: number, internalKey: Buffer, tweak: Buffer): boolean;
  checkLockTime(lockTime: number): boolean;
  checkSequence(sequence: number): boolean;
}

/** Lock times below this are heights; others are seconds since 1970. */
export const LOCK_TIME_THRESHOLD = 500_000_000;
const FINAL_SEQUENCE = 0xffffffff;
/** BIP 68: if this bit is set, the sequence number is not a relative lock time. */
export const SEQUENCE_DISABLED = 0x80000000;
/** BIP 68: if this bit is set, the relative lock time counts in units of 512 seconds. */
export const SEQUENCE_IS_TIME = 0x00400000;
export const SEQUENCE_MASK = 0x0000ffff;

/** A signature hash, and the part of the script that it covers. */
interface CachedSighash {
  readonly code: Buffer;
  readonly hash: Buffer;
}

export class TransactionChecker implements Checker {
  readonly #spending: SpendContext;
  readonly #index: number;
  /**
   * The last hash for each hash type, at most 512 entries. The signatures of a script mostly sign the same hash.
   * Without this cache, a pre-segwit transaction of a megabyte could make one input hash it again for every signature
   * and key.
   */
  #hashes: Map<number, CachedSighash> | undefined;

  constructor(spending: SpendContext, index: number) {
    this.#spending = spending;
    this.#index = index;
  }

  checkEcdsa(signature: Buffer, key: Buffer, scriptCode: Buffer, isWitness: boolean): boolean {
    const hashType = signature.at(-1);
    const compact = hashType === undefined ? undefined : parseDerLax(signature.subarray(0, -1));
    if (hashType === undefined || compact === undefined) return false;
    return verifyEcdsa(this.#sighash(scriptCode, hashType, isWitness), key, compact);
  }

  checkSchnorr(signature: Buffer, key: Buffer, context: TaprootContext): ScriptResult {
    if (signature.length !== 64 && signature.length !== 65) return "SCHNORR_SIG_SIZE";
    const hashType = signature[64] ?? 0;
    if (signature.length === 65 && hashType === 0) return "SCHNORR_SIG_HASHTYPE";
    const hash = taprootSignatureHash(this.#spending, { index: this.#index, hashType, ...context });
    if (hash === undefined) return "SCHNORR_SIG_HASHTYPE";
    return verifySchnorr(hash, key, signature) ? undefined : "SCHNORR_SIG";
  }

  checkTweak(outputKey: Buffer, parity: number, internalKey: Buffer, tweak: Buffer): boolean {
    return isTweakedKey(outputKey, parity, internalKey, tweak);
  }

  /** BIP 65: the transaction's lock time must be of the same kind and not lower, and this input must not disable it. */
  checkLockTime(lockTime: number): boolean {
    const { tx } = this.#spending;
    if (tx.lockTime < LOCK_TIME_THRESHOLD !== lockTime < LOCK_TIME_THRESHOLD) return false;
    return lockTime <= tx.lockTime && (tx.inputs[this.#index] as TxInput).sequence !== FINAL_SEQUENCE;
  }

  /** BIP 112: this input's relative lock time must be of the same kind and not lower. */
  checkSequence(sequence: number): boolean {
    const { tx } = this.#spending;
    const own = (tx.inputs[this.#index] as TxInput).sequence;
    if (!hasRelativeLocks(tx) || (own & SEQUENCE_DISABLED) !== 0) return false;
    if ((own & SEQUENCE_IS_TIME) !== (sequence & SEQUENCE_IS_TIME)) return false;
    return (sequence & SEQUENCE_MASK) <= (own & SEQUENCE_MASK);
  }

  #sighash(code: Buffer, hashType: number, isWitness: boolean): Buffer {
    const cacheKey = isWitness ? hashType + 256 : hashType;
    const known = this.#hashes?.get(cacheKey);
    if (known?.code.equals(code)) return known.hash;
    const hash = isWitness
      ? segwitSignatureHash(this.#spending, this.#index, code, hashType)
      : legacySignatureHash(this.#spending.tx, this.#index, code, hashType);
    this.#hashes ??= new Map();
    this.#hashes.set(cacheKey, { code, hash });
    return hash;
  }
}

/** BIP 68 applies to transactions of version 2 and above. */
export const hasRelativeLocks = (tx: Transaction): boolean => tx.version >= 2;
