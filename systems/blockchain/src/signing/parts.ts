/** The interfaces that signing a script needs: keys, signatures, and checks of the transaction's lock times. */
import type { KeyStore } from "../descriptors/key-store.ts";
import type { Findings } from "./findings.ts";
import type { Satisfier } from "./miniscript.ts";

/** Makes signatures of one input. Returns undefined for keys that it doesn't have. */
export interface SignatureMaker {
  /** Replaces the transaction's own times. */
  readonly times?: Times;
  ecdsa(publicKey: Buffer, scriptCode: Buffer, isWitness: boolean): Buffer | undefined;
  /** For the key path, `key` is the internal key, and `root` that of its scripts. `leafHash` names the script path. */
  schnorr(key: Buffer, path: { readonly root?: Buffer | undefined; readonly leafHash?: Buffer }): Buffer | undefined;
}

/** Tells whether a transaction is late enough for scripts that ask for a time. */
export interface Times {
  checkLockTime(lockTime: number): boolean;
  checkSequence(sequence: number): boolean;
}

export interface Parts {
  readonly store: KeyStore;
  readonly make: SignatureMaker;
  readonly found: Findings;
  /** Without it, scripts that ask for a time are not solved. */
  readonly times?: Times | undefined;
}

export const satisfierOf = ({ found, times }: Parts, sign: Satisfier["sign"]): Satisfier => ({
  sign,
  preimage: (kind, hash) => found.preimages.get(`${kind} ${hash.toString("hex")}`),
  isAfter: (lockTime) => times?.checkLockTime(lockTime) ?? false,
  isOlder: (sequence) => times?.checkSequence(sequence) ?? false,
});
