/** All consensus rules in one object, for the chain. */
import type { Block, BlockHeader } from "../primitives/block.ts";
import { blockFailure } from "../script/error-text.ts";
import { inSlices, type Steps } from "../time-slices.ts";
import { checkBlock, checkBlockOn, precheckBlock } from "./block-checks.ts";
import type { ChainNode } from "./difficulty.ts";
import { checkHeader } from "./header-checks.ts";
import type { Network } from "./params.ts";
import { type Rejection, rejection } from "./rejection.ts";
import { scriptFlagsAt } from "./soft-forks.ts";
import { checkBlockSpends, type SpentCoin } from "./spend-checks.ts";
import { invalidScriptText, type Verifier } from "./verifier.ts";

export interface ConsensusRules {
  /** Proof of work, target, time and version of a header on `parent`. */
  checkHeader(header: BlockHeader, parent: ChainNode, nowSeconds: number): Rejection | undefined;
  /** Does most of the work of `checkBlock` in steps, before that is called. */
  precheck(block: Block): Steps<void>;
  /** All checks of a block that need no coins. Its header is checked by `checkHeader`. */
  checkBlock(block: Block, parent: ChainNode): Rejection | undefined;
  /**
   * Checks amounts, maturity, relative locks, signature operations, subsidy and scripts. `spent` has the outputs that
   * each transaction spends, in the order of its inputs; it is empty for the coinbase.
   */
  checkInputs(
    block: Block,
    parent: ChainNode,
    spent: readonly (readonly SpentCoin[])[],
  ): Promise<Rejection | undefined>;
}

/** The caller must close the verifier. */
export const consensusRules = (network: Network, verifier: Verifier): ConsensusRules => ({
  checkHeader: (header, parent, nowSeconds) => checkHeader(network, header, parent, nowSeconds),
  precheck: precheckBlock,
  checkBlock: (block, parent) => checkBlock(block) ?? checkBlockOn(block, parent, network.softForks),
  checkInputs: async (block, parent, spent) =>
    (await inSlices(checkBlockSpends(network, block, parent, spent))) ??
    (await checkScripts(verifier, block, spent, scriptFlagsAt(network.softForks, parent.height + 1))),
});

async function checkScripts(
  verifier: Verifier,
  block: Block,
  spent: readonly (readonly SpentCoin[])[],
  flags: number,
): Promise<Rejection | undefined> {
  const transactions = block.transactions.map((tx, i) => ({ tx, spent: spent[i] ?? [] })).slice(1);
  const invalid = await verifier.verify(transactions, { flags });
  if (invalid === undefined) return undefined;
  return rejection(blockFailure(invalid.error), invalidScriptText(invalid));
}
