/** A development chain with funded accounts, and the methods of Hardhat and Foundry. */

export { type DevelopmentAccount, mnemonicAccounts, randomAccounts } from "./accounts.ts";
export { commonContracts } from "./contracts.ts";
export { withContracts } from "./deployed.ts";
export { type DevelopmentGenesis, developmentGenesis } from "./genesis.ts";
export { type Beginning, storedGenesis } from "./kept.ts";
export { DevelopmentNode, type DevelopmentOptions } from "./node.ts";
