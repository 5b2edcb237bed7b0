/** A development chain with funded accounts, and the methods of Hardhat and Foundry. */

export { commonContracts } from "../block/contracts.ts";
export { type DevelopmentAccount, mnemonicAccounts, randomAccounts } from "./accounts.ts";
export { type DevelopmentGenesis, developmentGenesis } from "./genesis.ts";
export { DevelopmentNode, type DevelopmentOptions } from "./node.ts";
export { withContracts } from "./predeploy.ts";
export { type DevelopmentSetup, storedGenesis } from "./stored-genesis.ts";
