/** Ethereum's hard forks, and the rules that each of them turns on. */
import type { ForkRules } from "../types.ts";

/** EIP-4844. */
export const GAS_PER_BLOB = 131_072n;
/**
 * EIP-7825, since Osaka. Before it, a transaction may use all the gas of a block.
 * @limit mezo and mojave: a transaction's gas, once the Osaka hardfork is active | the transaction is refused with
 * `transaction gas limit too high`
 */
export const MAX_TRANSACTION_GAS = 1n << 24n;
/** EIP-3860. */
export const MAX_INIT_CODE = 49_152;

/** The rules of a block, for the machine and for the checks of transactions and headers. A plain object. */
export interface ChainRules extends ForkRules {
  readonly chainId: bigint;
  /** The latest active fork. */
  readonly fork: ForkName;
  /** Whether signatures may contain the chain's id. */
  readonly isEip155: boolean;
  /** By how many blocks the difficulty bomb is delayed. */
  readonly bombDelay: number;
  /** Undefined before Cancun. */
  readonly blobs: BlobParameters | undefined;
  /** If the chain itself has scheduled Prague, its first block, which deploys the system contracts. */
  readonly pragueBlock?: bigint;
}

/** The blob schedule of EIP-7840: target and maximum number of blobs per block, and how slowly their price changes. */
export interface BlobParameters {
  readonly target: number;
  readonly max: number;
  readonly baseFeeUpdateFraction: number;
}

/** EIP-7594 allows 6 blobs since Osaka. Before it, a transaction may have all the blobs of a block. */
export const maxTransactionBlobs = ({ isOsaka }: ForkRules, perBlock: number): number =>
  isOsaka ? Math.min(perBlock, 6) : perBlock;

/** In chronological order. `bpo1` to `bpo5` change only blob parameters. */
export const forkNames = [
  "frontier",
  "homestead",
  "eip150",
  "eip155",
  "eip158",
  "byzantium",
  "constantinople",
  "petersburg",
  "istanbul",
  "muirGlacier",
  "berlin",
  "london",
  "arrowGlacier",
  "grayGlacier",
  "paris",
  "shanghai",
  "cancun",
  "prague",
  "osaka",
  "bpo1",
  "bpo2",
  "bpo3",
  "bpo4",
  "bpo5",
] as const;
export type ForkName = (typeof forkNames)[number];

/** Whether `rule` brings `other` along: they are the same, or `other` is an earlier hardfork. */
export function includesRule(rule: string, other: string): boolean {
  const position = forkNames.indexOf(other as ForkName);
  return rule === other || (position >= 0 && forkNames.indexOf(rule as ForkName) > position);
}

/** Returns the rules if exactly the forks in `active` are active. */
export function rulesOf(
  chainId: bigint,
  active: ReadonlySet<ForkName>,
  blobs: ChainRules["blobs"] = undefined,
): ChainRules {
  const has = (name: ForkName) => active.has(name);
  return {
    chainId,
    fork: forkNames.findLast(has) ?? "frontier",
    isHomestead: has("homestead"),
    isTangerineWhistle: has("eip150"),
    isEip155: has("eip155"),
    isSpuriousDragon: has("eip158"),
    isByzantium: has("byzantium"),
    isConstantinople: has("constantinople"),
    isPetersburg: has("petersburg"),
    isIstanbul: has("istanbul"),
    isBerlin: has("berlin"),
    isLondon: has("london"),
    isMerge: has("paris"),
    isShanghai: has("shanghai"),
    isCancun: has("cancun"),
    isPrague: has("prague"),
    isOsaka: has("osaka"),
    bombDelay: bombDelays.find(([name]) => has(name))?.[1] ?? 0,
    blobs,
  };
}

/** EIP-649, 1234, 2384, 3554, 4345 and 5133, latest first. */
const bombDelays: readonly (readonly [ForkName, number])[] = [
  ["grayGlacier", 11_400_000],
  ["arrowGlacier", 10_700_000],
  ["london", 9_700_000],
  ["muirGlacier", 9_000_000],
  ["constantinople", 5_000_000],
  ["byzantium", 3_000_000],
];
