/** Makes the signatures of one input with the private keys of a store. */
import { signSchnorr } from "tiny-secp256k1";
import type { KeyStore } from "../descriptors/key-store.ts";
import { sigHash } from "../script/signature-encoding.ts";
import { legacySignatureHash, segwitSignatureHash } from "../script/signature-hash.ts";
import type { SpendContext } from "../script/spend-context.ts";
import { taprootSignatureHash } from "../script/taproot.ts";
import type { SignatureCreator } from "./context.ts";
import { signEcdsa } from "./ecdsa.ts";
import { tweakPrivateKey } from "./taproot-keys.ts";

export interface InputToSign {
  readonly spending: SpendContext;
  readonly index: number;
  readonly hashType: number;
  /** Whether all spent outputs are known. A taproot signature covers them. */
  readonly hasAllSpent: boolean;
  /** The function that creates ECDSA signatures. */
  readonly ecdsa?: typeof signEcdsa | undefined;
}

const NO_SEPARATOR = 0xffffffff;
/** With fixed auxiliary data, the same transaction always gets the same signature, as in Bitcoin Core. */
const AUXILIARY = Buffer.alloc(32);

/** Makes no signatures, to find out what is missing. */
export const noSignatures: SignatureCreator = { ecdsa: () => undefined, schnorr: () => undefined };

export function signatureCreator(store: KeyStore, input: InputToSign): SignatureCreator {
  const { spending, index, hashType, hasAllSpent, ecdsa = signEcdsa } = input;
  const isSingle = (hashType & ~sigHash.anyoneCanPay) === sigHash.single;
  // Such a signature would sign the number one instead of the transaction, so anybody could use it again.
  if (isSingle && index >= spending.tx.outputs.length) return noSignatures;
  return {
    ecdsa(publicKey, code, isWitness) {
      const privateKey = store.privateKey(publicKey);
      if (!privateKey || (isWitness && publicKey.length !== 33)) return undefined;
      const type = hashType === sigHash.default ? sigHash.all : hashType;
      const hash = isWitness
        ? segwitSignatureHash(spending, index, code, type)
        : legacySignatureHash(spending.tx, index, code, type);
      return ecdsa(hash, privateKey, type);
    },
    schnorr(key, { root, leafHash }) {
      const privateKey = store.privateKey(key);
      if (!privateKey || !hasAllSpent) return undefined;
      const tapscript = leafHash && { leafHash, separator: NO_SEPARATOR };
      const hash = taprootSignatureHash(spending, { index, hashType, tapscript });
      if (!hash) return undefined;
      const signingKey = root ? tweakPrivateKey(privateKey, root) : privateKey;
      const signature = Buffer.from(signSchnorr(hash, signingKey, AUXILIARY));
      if (signingKey !== privateKey) signingKey.fill(0);
      return hashType === sigHash.default ? signature : Buffer.concat([signature, Buffer.of(hashType)]);
    },
  };
}
