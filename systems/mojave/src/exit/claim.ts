/** Has the signers pay the settled withdrawals, without any sequencer. It needs no key and no coins. */
import { fromHex } from "@coracle/evm";
import { RawTx } from "@scure/btc-signer";
import { type BitcoinTransaction, readTransaction } from "../bitcoin/block.ts";
import type { Bitcoin } from "../bitcoin/client.ts";
import { witnessOf } from "../custody/inputs.ts";
import { printable } from "../custody/protocol.ts";
import { MojaveError, messageOf } from "../errors.ts";
import { AT_HIGHEST_RATE, type ExitPlan } from "./protocol.ts";
import { agreedInfo, allRefuse, askAll, type ExitSigner, type Multisig, signaturesOf } from "./signers.ts";

export interface Claim extends Pick<ExitPlan, "kind" | "numbers" | "feeRate"> {
  readonly txid: string;
}

/** Safe to repeat. Rejects with `refused`, or `BitcoinError`. */
export async function claim(bitcoin: Bitcoin, signers: readonly ExitSigner[]): Promise<Claim> {
  const { vault } = await agreedInfo(signers, (await bitcoin.tip()).chain);
  const failures = new Set<string>();
  const fail = (plan: ExitPlan, why: string) => failures.add(`\n  at ${plan.feeRate} sat/vB: ${printable(why, 4_000)}`);
  let refusals = "";
  let unchanged: Claim | undefined;
  // First the rates that the signers' nodes ask. If none will do, the highest that k signers share (`rates.ts`).
  for (const params of [[], [AT_HIGHEST_RATE]]) {
    const { answers, reasons } = await askAll<ExitPlan>(signers, "planPayout", params);
    for (const plan of answers.filter(isPlan).toSorted((a, b) => b.feeRate - a.feeRate)) {
      const signed = await signedPayout(signers, vault, plan).catch(messageOf);
      if (typeof signed === "string") fail(plan, signed);
      else {
        const refusal = await bitcoin.send(signed.bytes);
        if (refusal !== undefined) fail(plan, `it was signed, but your Bitcoin node refuses it: ${refusal}`);
        else if (await hasMissedBlock(bitcoin, signed)) unchanged = { ...plan, txid: signed.id };
        else return { ...plan, txid: signed.id };
      }
    }
    refusals = reasons;
  }
  if (unchanged) return unchanged;
  if (failures.size === 0) throw allRefuse(refusals);
  throw new MojaveError(
    "refused",
    `Nothing was paid, and it is safe to try again.${[...failures].join("")}${refusals}`,
  );
}

/** A signer whose node lacks the payout that waits plans it again. Sending that succeeds, and raises no fee. */
async function hasMissedBlock(bitcoin: Bitcoin, { inputs: [head] }: BitcoinTransaction): Promise<boolean> {
  const waiting = head && (await bitcoin.mempoolSpender(head));
  return (waiting?.missedBlocks ?? 0) > 0;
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
