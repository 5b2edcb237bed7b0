/** Asks the signers to name a key as the sequencers' (`settlement/takeover.ts`). */
import { addressOfKey, type Bytes, EMPTY, fromHex, toHex } from "@coracle/evm";
import type { Bitcoin } from "../bitcoin/client.ts";
import { committerWallet } from "../settlement/committer.ts";
import { encodeTerms, type TakeoverTerms, takeoverId, takeoverScript } from "../settlement/takeover.ts";
import { signatureOf } from "../signature.ts";
import { MAX_VALIDITY_BLOCKS } from "./grounds.ts";
import { agreedInfo, type ExitSigner, signaturesOf } from "./signers.ts";

export interface SignedTakeover {
  readonly terms: TakeoverTerms;
  /** The address of `terms.wallet`. */
  readonly committer: string;
  /** The script to reveal, with the public key that reveals it. */
  scriptFor(key: Bytes): Bytes;
}

/** Sends nothing to Bitcoin. Rejects with `refused`, or `BitcoinError`. */
export async function requestTakeover(
  bitcoin: Bitcoin,
  signers: readonly ExitSigner[],
  key: Bytes,
): Promise<SignedTakeover> {
  const { chain, height } = await bitcoin.tip();
  const { chainId, first, takeovers, vault } = await agreedInfo(signers, chain);
  const { script: wallet, address: committer } = committerWallet(key, chain);
  const { threshold, keys } = vault.quorum;
  const terms: TakeoverTerms = {
    chainId: BigInt(chainId),
    first: fromHex(first, 20),
    number: takeovers + 1,
    account: addressOfKey(key),
    // Leaves room for signers whose nodes are behind.
    expiry: height + MAX_VALIDITY_BLOCKS / 2,
    wallet,
    threshold,
    keys,
  };
  const id = takeoverId(terms);
  const consent = signatureOf(id, key);
  const signed = await signaturesOf(signers, "signTakeover", [toHex(encodeTerms(terms)), toHex(consent)], vault, [id]);
  const signatures = keys.map((each) => signed.get(each)?.[0] ?? EMPTY);
  return { terms, committer, scriptFor: (revealing) => takeoverScript(terms, consent, signatures, revealing) };
}
