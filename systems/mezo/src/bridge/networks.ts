import { TEST_BRIDGE } from "./test-addresses.ts";

const HOUR_MS = 3_600_000;

/**
 * Ethereum's networks, with mezod's names. `pollMs` is roughly the time between two blocks. `bridge` is the default
 * address of the bridge contract. A block is final after a quarter of an hour, so a newest final block that is older
 * than `maxFinalAgeMs` shows a fault. Chains for tests may make blocks only on demand.
 */
export const NETWORKS = {
  mainnet: { chainId: 1, pollMs: 12_000, maxFinalAgeMs: HOUR_MS, bridge: "" },
  sepolia: { chainId: 11_155_111, pollMs: 12_000, maxFinalAgeMs: HOUR_MS, bridge: "" },
  developer: { chainId: undefined, pollMs: 1000, maxFinalAgeMs: Number.POSITIVE_INFINITY, bridge: TEST_BRIDGE },
} as const;

/** Any other chain is taken for one for tests. */
export const networkOf = (chainId: number) =>
  Object.values(NETWORKS).find((network) => network.chainId === chainId) ?? NETWORKS.developer;

export type Network = keyof typeof NETWORKS;
