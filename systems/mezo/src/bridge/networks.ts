/** The addresses of the contracts on every chain that `mezod testnet ethereum` creates. */
export const TEST_TOKEN = "0x14f9A1d690EBcaA84E20eaCD3f5539F33aFc44C5";
export const TEST_BRIDGE = "0xe09527eDDE317391D8B4C6976b8604E78F161173";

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

/** Any other chain counts as a development chain. */
export const networkOf = (chainId: number) =>
  Object.values(NETWORKS).find((network) => network.chainId === chainId) ?? NETWORKS.developer;

export type Network = keyof typeof NETWORKS;
