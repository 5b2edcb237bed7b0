/** The signature hashes and witnesses for spending the bridge's Taproot multisig outputs (vaults). */
import { type Bytes, EMPTY } from "@coracle/evm";
import { tapLeafHash } from "@scure/btc-signer/payment.js";
import type { UnsignedTransaction } from "../bridge/ledger/plan.ts";
import { type Quorum, type SpendInfo, vaultWith } from "../bridge/ledger/vaults.ts";
import { signatureHashes } from "../bridge/transactions/wallet.ts";
import { MojaveError } from "../errors.ts";
import type { Custody } from "./setting.ts";

export interface VaultInput {
  readonly vault: SpendInfo;
  /** What its signers sign. */
  readonly hash: Bytes;
}

/** Throws `refused` if a coin is in none of the vaults. */
export function inputsOf(transaction: UnsignedTransaction, vaults: Custody["vaults"]): readonly VaultInput[] {
  const hashFor = signatureHashes(transaction, vaults[0].script);
  return transaction.coins.map(({ outpoint, spendInfo, script = vaults[0].script }, index) => {
    const vault = spendInfo ?? vaultWith(vaults, script);
    if (!vault) throw new MojaveError("refused", `coin ${outpoint} is in a vault that CUSTODY lacks`);
    return { vault, hash: hashFor(index, vault.quorum && tapLeafHash(vault.quorum.leaf)) };
  });
}

/** The script wants exactly `threshold` signatures, and takes that of its first key from the top of the stack. */
export function witnessOf(
  { threshold, keys, leaf, controlBlock }: Quorum,
  signatureBy: (key: string) => Bytes | undefined,
) {
  const chosen = keys.filter((key) => signatureBy(key)).slice(0, threshold);
  const stack = keys.map((key) => (chosen.includes(key) && signatureBy(key)) || EMPTY);
  return [...stack.reverse(), leaf, controlBlock];
}
