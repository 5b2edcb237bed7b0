/** The base fee (EIP-1559) and the blob base fee (EIP-4844) of the next block. */
import { type BlobParameters, type ChainRules, GAS_PER_BLOB } from "../forks/rules.ts";
import type { Header } from "./header.ts";

/** In wei. The base fee of London's first block. */
const INITIAL_BASE_FEE = 1_000_000_000n;
/** Constants of EIP-1559. */
const ELASTICITY = 2n;
const BASE_FEE_CHANGE_DENOMINATOR = 8n;
/** EIP-7918. */
const BLOB_BASE_COST = 8_192n;

/**
 * Returns the base fee of the next block, from London on. It changes by at most an eighth, up if this block is more
 * than half full and down if it is less.
 */
export function nextBaseFee({ baseFeePerGas, gasLimit, gasUsed }: Header): bigint {
  if (baseFeePerGas === undefined) return INITIAL_BASE_FEE;
  const target = gasLimit / ELASTICITY;
  const change = (distance: bigint) => (baseFeePerGas * distance) / target / BASE_FEE_CHANGE_DENOMINATOR;
  if (gasUsed <= target) return baseFeePerGas - change(target - gasUsed);
  const rise = change(gasUsed - target);
  return baseFeePerGas + (rise > 1n ? rise : 1n);
}

/**
 * Returns the price of a unit of blob gas in wei: e ** (excess / fraction), at least 1. Returns 0 before Cancun, which
 * introduced blobs.
 */
export function blobBaseFee(excessBlobGas: bigint, blobs: BlobParameters | undefined): bigint {
  if (!blobs) return 0n;
  const fraction = BigInt(blobs.baseFeeUpdateFraction);
  // A Taylor series in integer arithmetic, as EIP-4844 defines it.
  let sum = 0n;
  let term = fraction;
  for (let i = 1n; term > 0n; i++) {
    sum += term;
    term = (term * excessBlobGas) / (fraction * i);
  }
  return sum / fraction;
}

/** Returns the required `excessBlobGas` of the block after `parent`. `rules` are those of that block. */
export function nextExcessBlobGas(parent: Header, rules: ChainRules): bigint {
  const { excessBlobGas = 0n, blobGasUsed = 0n, baseFeePerGas = 0n } = parent;
  if (!rules.blobs) return 0n;
  const { target, max } = rules.blobs;
  const total = excessBlobGas + blobGasUsed;
  const targetGas = GAS_PER_BLOB * BigInt(target);
  if (total < targetGas) return 0n;
  // EIP-7918: if execution costs far more than blobs, a lower blob price would not attract more blobs. So the price
  // must not keep falling.
  const isBelowReserve = BLOB_BASE_COST * baseFeePerGas > GAS_PER_BLOB * blobBaseFee(excessBlobGas, rules.blobs);
  if (rules.isOsaka && isBelowReserve) return excessBlobGas + (blobGasUsed * BigInt(max - target)) / BigInt(max);
  return total - targetGas;
}
