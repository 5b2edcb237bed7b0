/** Signs inputs that spend single-key outputs. */
import { destinationOf, pubKeyHashScript, scriptHashScript, witnessScript } from "../../address/scripts.ts";
import { hash160 } from "../../primitives/hash.ts";
import type { InputScripts } from "../../psbt/finalize.ts";
import { pushOf } from "../../script/parse.ts";
import { sigHash } from "../../script/signature-encoding.ts";
import { legacySignatureHash, segwitSignatureHash } from "../../script/signature-hash.ts";
import type { SpendContext } from "../../script/spend-context.ts";
import { taprootSignatureHash } from "../../script/taproot.ts";
import { publicKeyOf, signEcdsa, signTaproot } from "../../signing/ecdsa.ts";
import { tweakPrivateKey } from "../../signing/taproot-keys.ts";

const nothing = Buffer.alloc(0);

/**
 * Signs the whole transaction for P2PKH, P2WPKH, P2SH-P2WPKH, or P2TR by its key path without scripts (BIP 86).
 * Undefined for other outputs.
 */
export function unlockWithKey(spending: SpendContext, index: number, privateKey: Buffer): InputScripts | undefined {
  const { script } = spending.spent[index]!;
  switch (destinationOf(script)?.kind) {
    case "witness_v1_taproot":
      return { script: nothing, witness: [signKeyPath(spending, index, privateKey)] };
    case "witness_v0_keyhash":
      return { script: nothing, witness: keyHashWitness(spending, index, privateKey) };
    case "scripthash": {
      const redeem = witnessScript(0, hash160(publicKeyOf(privateKey)));
      if (!scriptHashScript(hash160(redeem)).equals(script)) return undefined;
      return { script: pushOf(redeem), witness: keyHashWitness(spending, index, privateKey) };
    }
    case "pubkeyhash": {
      const hash = legacySignatureHash(spending.tx, index, script, sigHash.all);
      const signature = signEcdsa(hash, privateKey, sigHash.all);
      return { script: Buffer.concat([pushOf(signature), pushOf(publicKeyOf(privateKey))]), witness: [] };
    }
    default:
      return undefined;
  }
}

function keyHashWitness(spending: SpendContext, index: number, privateKey: Buffer): Buffer[] {
  const publicKey = publicKeyOf(privateKey);
  const hash = segwitSignatureHash(spending, index, pubKeyHashScript(hash160(publicKey)), sigHash.all);
  return [signEcdsa(hash, privateKey, sigHash.all), publicKey];
}

/** Signs with the output key that belongs to an internal key without scripts. */
function signKeyPath(spending: SpendContext, index: number, privateKey: Buffer): Buffer {
  const hash = taprootSignatureHash(spending, { index, hashType: sigHash.default })!;
  const tweaked = tweakPrivateKey(privateKey);
  const signature = signTaproot(hash, tweaked, sigHash.default);
  tweaked.fill(0);
  return signature;
}
