import type { ChainReader, Header } from "../../backend.ts";
import { blobBaseFee } from "../../block/fees.ts";
import type { BlockContext, Hash } from "../../types.ts";
import { failed } from "../errors.ts";
import type { BlockOverrides } from "./overrides.ts";

const zeroHash = new Uint8Array(32);

/** The parts of a chain that `environmentOf` reads. Simulated blocks have parents that are on no chain. */
export type Ancestry = Pick<ChainReader, "chainId" | "forks" | "header">;

/** Returns what contracts see of a block. The block need not be on the chain. */
export function environmentOf(chain: Ancestry, header: Header): BlockContext {
  return {
    chainId: chain.chainId,
    number: header.number,
    timestamp: header.timestamp,
    coinbase: header.coinbase,
    gasLimit: header.gasLimit,
    difficulty: header.difficulty,
    prevRandao: header.mixHash,
    baseFee: header.baseFeePerGas ?? 0n,
    blobBaseFee: blobBaseFee(header.excessBlobGas ?? 0n, chain.forks.rulesOf(header).blobs),
    blockHash: hashesBefore(chain, header),
  };
}

/** Looks up hashes by following the parents, so that it also works outside of the canonical chain. */
function hashesBefore(chain: Ancestry, { number, parentHash }: Header): (blockNumber: bigint) => Hash {
  const known: Hash[] = [parentHash];
  return (blockNumber) => {
    const distance = Number(number - 1n - blockNumber);
    while (known.length <= distance) {
      const parent = chain.header(known[known.length - 1]!)?.parentHash;
      if (parent === undefined) return zeroHash;
      known.push(parent);
    }
    return known[distance] ?? zeroHash;
  };
}

export function overrideEnvironment(block: BlockContext, given: BlockOverrides | undefined): BlockContext {
  if (given === undefined) return block;
  for (const name of ["beaconRoot", "withdrawals"] as const)
    if (given[name] !== undefined) throw failed(`block override "${name}" is not supported for this RPC method`);
  return {
    ...block,
    number: given.number ?? block.number,
    difficulty: given.difficulty ?? block.difficulty,
    timestamp: given.time ?? block.timestamp,
    gasLimit: given.gasLimit ?? block.gasLimit,
    coinbase: given.feeRecipient ?? block.coinbase,
    prevRandao: given.prevRandao ?? block.prevRandao,
    baseFee: given.baseFeePerGas ?? block.baseFee,
    blobBaseFee: given.blobBaseFee ?? block.blobBaseFee,
  };
}
