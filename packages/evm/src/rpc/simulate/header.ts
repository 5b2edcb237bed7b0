import type { ChainReader, Header } from "../../backend.ts";
import { ommersHashOf } from "../../block/block.ts";
import { nextBaseFee, nextExcessBlobGas } from "../../block/fees.ts";
import { hashHeader } from "../../block/header.ts";
import type { ChainRules } from "../../forks/rules.ts";
import { EMPTY_ROOT } from "../../trie/node.ts";
import type { PlannedBlock } from "./plan.ts";

const zeroHash = new Uint8Array(32);
const noOmmers = ommersHashOf([]);

/**
 * Returns the initial header of a simulated block. Fields that depend on its transactions are added later. Without
 * validation the base fee is 0, so that a call without fees does not see a base fee above its price.
 */
export function draftHeader(
  chain: ChainReader,
  parent: Header,
  { number, timestamp, blockOverrides: given = {} }: PlannedBlock,
  isValidated: boolean,
): { readonly header: Header; readonly rules: ChainRules } {
  const rules = chain.forks.rules(number, timestamp, parent.difficulty === 0n ? true : undefined);
  const baseFee = given.baseFeePerGas ?? (isValidated ? nextBaseFee(parent) : 0n);
  return {
    rules,
    header: {
      parentHash: hashHeader(parent),
      ommersHash: noOmmers,
      coinbase: given.feeRecipient ?? parent.coinbase,
      stateRoot: zeroHash,
      transactionsRoot: EMPTY_ROOT,
      receiptsRoot: EMPTY_ROOT,
      logsBloom: new Uint8Array(256),
      difficulty: given.difficulty ?? (rules.isMerge ? 0n : parent.difficulty),
      number,
      gasLimit: given.gasLimit ?? parent.gasLimit,
      gasUsed: 0n,
      timestamp,
      extraData: new Uint8Array(0),
      mixHash: given.prevRandao ?? zeroHash,
      nonce: new Uint8Array(8),
      ...(rules.isLondon && { baseFeePerGas: baseFee }),
      ...(rules.isShanghai && { withdrawalsRoot: EMPTY_ROOT }),
      ...(rules.isCancun && {
        blobGasUsed: 0n,
        excessBlobGas: parent.excessBlobGas === undefined ? 0n : nextExcessBlobGas(parent, rules),
        parentBeaconBlockRoot: given.beaconRoot ?? zeroHash,
      }),
    },
  };
}
