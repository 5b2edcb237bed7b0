/** The interfaces that signing a script needs: keys, signatures, and checks of the transaction's lock times. */
import type { KeyStore } from "../descriptors/key-store.ts";
import type { Satisfier } from "./miniscript.ts";
import type { SignatureData } from "./signature-data.ts";

/** Makes signatures of one input. Returns undefined for keys that it doesn't have. */
export interface SignatureCreator {
  /** Replaces the checks of the transaction's lock times. */
  readonly lockTimeChecker?: LockTimeChecker;
  ecdsa(publicKey: Buffer, scriptCode: Buffer, isWitness: boolean): Buffer | undefined;
  /** For the key path, `key` is the internal key, and `root` that of its scripts. `leafHash` names the script path. */
  schnorr(key: Buffer, path: { readonly root?: Buffer | undefined; readonly leafHash?: Buffer }): Buffer | undefined;
}

/** Checks a transaction's lock times for OP_CHECKLOCKTIMEVERIFY and OP_CHECKSEQUENCEVERIFY. */
export interface LockTimeChecker {
  checkLockTime(lockTime: number): boolean;
  checkSequence(sequence: number): boolean;
}

export interface SigningContext {
  readonly store: KeyStore;
  readonly creator: SignatureCreator;
  readonly sigData: SignatureData;
  /** Without it, scripts with timelocks are not solved. */
  readonly lockTimeChecker?: LockTimeChecker | undefined;
}

export const satisfierOf = ({ sigData, lockTimeChecker }: SigningContext, sign: Satisfier["sign"]): Satisfier => ({
  sign,
  preimage: (kind, hash) => sigData.preimages.get(`${kind} ${hash.toString("hex")}`),
  isAfter: (lockTime) => lockTimeChecker?.checkLockTime(lockTime) ?? false,
  isOlder: (sequence) => lockTimeChecker?.checkSequence(sequence) ?? false,
});
