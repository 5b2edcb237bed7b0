/** The addresses of the contracts on every chain that `mezod testnet ethereum` creates. */
export const TEST_TOKEN = "0x14f9A1d690EBcaA84E20eaCD3f5539F33aFc44C5";
export const TEST_BRIDGE = "0xe09527eDDE317391D8B4C6976b8604E78F161173";
