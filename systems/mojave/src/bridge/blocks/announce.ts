/**
 * Tells nodes to start validating blocks against Bitcoin, by the activation message in `records/activation.ts`. The
 * bridge sends it, because it numbers the mints on the rollup and knows which deposits are credited.
 */
import { type Bytes, toHex } from "@coracle/evm";
import type { BlockRef } from "../../bitcoin/client.ts";
import { decodeLocator } from "../../bitcoin/follow.ts";
import { activationPieces, appendActivationPiece } from "../../records/activation.ts";
import { origins } from "../../records/mints.ts";
import { numberOf, recordNames, textIn } from "../../records/names.ts";
import { policyIn } from "../../records/policy.ts";
import { type BridgeContext, commit } from "../context.ts";
import { nextIndexed } from "../ledger/cursors.ts";
import { Draft } from "../ledger/draft.ts";
import { problemIn } from "../problems.ts";
import { isRescanning } from "./rescan.ts";

/** Does nothing before the height in the rollup's policy, or if already announced. The bridge must have started. */
export async function announceChecks(context: BridgeContext): Promise<void> {
  const { records, rollup, wallet, confirmations, logger } = context;
  const { checksFrom } = policyIn(records);
  if (checksFrom === 0 || rollup.head() + 1n < checksFrom || records.get(recordNames.activation)) return;
  // A rescan may still mint coins for old deposits, which nodes would not count.
  if (isRescanning(records)) return;
  // After a rebuild, credited deposits lie ahead of the locator. Nodes would count them, and accept a second mint.
  if (problemIn(records, "rebuilt")) return;
  const locator = decodeLocator(records.get(recordNames.bridgeLocator) as Bytes);
  const [due] = records.list("due/", { limit: 1 });
  const activation = {
    chain: textIn(records, recordNames.bitcoinChain) ?? "",
    start: (locator.at(-1) as BlockRef).height + 1,
    script: toHex(wallet.script),
    from: locator[0].height + 1,
    confirmations,
    withdrawal: Number(due ? numberOf(due[0]) : nextIndexed(records).number),
  };
  const draft = new Draft(records);
  for (const to of activationPieces(activation)) {
    draft.addMint({ origin: origins.activation, to, gwei: 0n, source: "" });
    draft.set(...appendActivationPiece(draft, to));
  }
  await commit(context, draft);
  logger.info("nodes check deposits and forced transactions from now on", { bitcoinHeight: activation.from });
}
