/** The leader's side of the bridge's multisig addresses (vaults): gathers signatures and assembles the transaction. */
import { areEqual, type Bytes } from "@coracle/evm";
import type { UnsignedTransaction } from "../bridge/ledger/plan.ts";
import type { SigningProposal, Vault, Vaults } from "../bridge/ledger/vaults.ts";
import { keySigner, withoutSignatures, withWitnesses } from "../bridge/transactions/wallet.ts";
import { type CollectOptions, collect } from "./collect.ts";
import { inputsOf, witnessOf } from "./inputs.ts";
import { acceptanceOf, type RemoteSigner } from "./protocol.ts";

export interface VaultsOptions extends Omit<CollectOptions, "signers"> {
  readonly list: Vaults["list"];
  readonly signers: () => readonly RemoteSigner[];
  /** It spends the coins of a first vault that has no signers. */
  readonly sequencersKey: Bytes;
}

export function openVaults(options: VaultsOptions): Vaults {
  const { list, yieldNow } = options;
  const signByKey = keySigner(options.sequencersKey);

  async function sign(transaction: UnsignedTransaction, proposal: SigningProposal): Promise<Bytes> {
    const collectOptions = { ...options, signers: options.signers() };
    const inputs = inputsOf(transaction, list);
    const target = list.at(-1) as Vault;
    // Before the first move, the new signers prove that they have their keys: coins sent to wrong keys would be lost.
    if (proposal.kind === "move" && !inputs.some(({ vault }) => areEqual(vault.script, target.script)))
      await collect(collectOptions, { kind: "accept", address: target.address }, [
        { vault: target, hash: acceptanceOf(target) },
      ]);
    const signatures = await collect(collectOptions, { ...proposal, txid: withoutSignatures(transaction).id }, inputs);
    const witnesses: Bytes[][] = [];
    for (const [index, { vault, hash }] of inputs.entries()) {
      await yieldNow();
      witnesses.push(
        vault.quorum ? witnessOf(vault.quorum, (key) => signatures.get(key)?.[index]) : [signByKey(hash, vault.tweak)],
      );
    }
    return withWitnesses(transaction, witnesses);
  }

  return { list, sign };
}
