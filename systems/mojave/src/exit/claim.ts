/** Has the signers pay the settled withdrawals, without any sequencer. It needs no key and no coins. */
import { fromHex } from "@coracle/evm";
import { RawTx } from "@scure/btc-signer";
import { readTransaction } from "../bitcoin/block.ts";
import type { Bitcoin } from "../bitcoin/client.ts";
import { witnessOf } from "../custody/inputs.ts";
import { printable } from "../custody/protocol.ts";
import { MojaveError, messageOf } from "../errors.ts";
import type { ExitPlan } from "./protocol.ts";
import { agreedInfo, askAll, type ExitSigner, type Multisig, signaturesOf } from "./signers.ts";

export interface Claim extends Pick<ExitPlan, "kind" | "numbers" | "feeRate"> {
  readonly txid: string;
}

/** Safe to repeat. Rejects with `refused`, or `BitcoinError`. */
export async function claim(bitcoin: Bitcoin, signers: readonly ExitSigner[]): Promise<Claim> {
  const { vault } = await agreedInfo(signers, (await bitcoin.tip()).chain);
  const { answers, reasons } = await askAll<ExitPlan>(signers, "planPayout");
  const failures = new Set<string>();
  // Each signer takes its own rate or a lower one. So this finds the highest that k of them take.
  for (const plan of answers.filter(isPlan).toSorted((a, b) => b.feeRate - a.feeRate)) {
    const signed = await signedPayout(signers, vault, plan).catch(messageOf);
    const refusal = typeof signed === "string" ? signed : await bitcoin.send(signed.bytes);
    if (typeof signed !== "string" && refusal === undefined) return { ...plan, txid: signed.id };
    failures.add(`\n  at ${plan.feeRate} sat/vB: ${printable(refusal, 4_000)}`);
  }
  throw new MojaveError("refused", `Nothing was paid, and it is safe to try again.${[...failures].join("")}${reasons}`);
}

const isPlan = ({ feeRate, numbers, hashes }: ExitPlan): boolean =>
  Number.isFinite(feeRate) &&
  Array.isArray(numbers) &&
  numbers.every(Number.isSafeInteger) &&
  Array.isArray(hashes) &&
  hashes.length > 0;

/** A false plan gets no signatures: each signer plans for itself, and signs only if it comes to the same txid. */
async function signedPayout(signers: readonly ExitSigner[], vault: Multisig, plan: ExitPlan) {
  const [unsigned, hashes] = [fromHex(plan.unsigned), plan.hashes.map((hash) => fromHex(hash, 32))];
  const signatures = await signaturesOf(
    signers,
    "signPayout",
    [plan.feeRate, readTransaction(unsigned).id],
    vault,
    hashes,
  );
  const witnesses = hashes.map((_, index) => witnessOf(vault.quorum, (key) => signatures.get(key)?.[index]));
  return readTransaction(RawTx.encode({ ...RawTx.decode(unsigned), segwitFlag: true, witnesses }));
}
