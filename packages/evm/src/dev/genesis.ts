import { commonContracts } from "../block/contracts.ts";
import { toHex, toQuantity } from "../bytes/hex.ts";
import type { Genesis } from "../chain/genesis.ts";
import { type ForkName, forkNames } from "../forks/rules.ts";
import type { DevelopmentAccount } from "./accounts.ts";

export interface DevelopmentGenesis {
  readonly chainId: bigint;
  readonly accounts: readonly Pick<DevelopmentAccount, "address">[];
  /** The initial balance of each account, in wei. */
  readonly balance: bigint;
  readonly gasLimit: bigint;
  /** Seconds since 1970. */
  readonly timestamp: bigint;
  /** The latest active fork, at least Paris. */
  readonly fork: ForkName;
}

/** Forks before the merge activate at a block height, later ones at a timestamp. */
const forksByHeight = [
  ...["homestead", "eip150", "eip155", "eip158", "byzantium", "constantinople", "petersburg", "istanbul"],
  ...["muirGlacier", "berlin", "london", "arrowGlacier", "grayGlacier"],
];
const forksByTime: readonly ForkName[] = ["shanghai", "cancun", "prague", "osaka"];

/** Creates a genesis file with funded accounts, and with all forks up to `fork` active from block 0. */
export function developmentGenesis(options: DevelopmentGenesis): Genesis {
  const { chainId, accounts, balance, gasLimit, timestamp, fork } = options;
  const last = forkNames.indexOf(fork);
  const active = forksByTime.filter((name) => forkNames.indexOf(name) <= last);
  const funded = accounts.map(({ address }) => [toHex(address), { balance: toQuantity(balance) }]);
  return {
    config: {
      chainId: toQuantity(chainId),
      ...Object.fromEntries(forksByHeight.map((name) => [`${name}Block`, 0])),
      ...Object.fromEntries(active.map((name) => [`${name}Time`, 0])),
      terminalTotalDifficulty: 0,
    },
    difficulty: "0x0",
    gasLimit: toQuantity(gasLimit),
    timestamp: toQuantity(timestamp),
    alloc: { ...commonContracts, ...Object.fromEntries(funded) },
  };
}
