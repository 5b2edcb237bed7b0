/** The genesis of a test Ethereum chain, which contains the test token and the bridge from the first block on. */
import { type DevelopmentSetup, developmentGenesis, fromHex, randomAccounts, withContracts } from "@coracle/evm";
import { TestTBTC } from "../bridge/contracts.ts";
import { TEST_TOKEN } from "../bridge/networks.ts";
import { bridgeCreation } from "./creation.ts";

/** The same id as on the chains of Hardhat and Foundry, because wallets and libraries know its name. */
const CHAIN_ID = 31_337n;
/** The creator of the contracts. It determines their addresses, and nobody has its key. */
const CREATOR = new TextEncoder().encode("mezo test deployment");
const ETHER = 10n ** 18n;

/**
 * Creates the genesis with a bridge for these validators. The account gets a new key each time. The chain's node signs
 * with it for anybody who asks.
 */
export function testChainSetup(validators: readonly string[], mezoChainId?: bigint): DevelopmentSetup {
  const accounts = randomAccounts(1);
  const genesis = developmentGenesis({
    chainId: CHAIN_ID,
    accounts,
    balance: 10n ** 9n * ETHER,
    gasLimit: 30_000_000n,
    timestamp: BigInt(Math.floor(Date.now() / 1000)),
    fork: "osaka",
  });
  const codes = [TestTBTC.bytecode, bridgeCreation(TEST_TOKEN, validators, mezoChainId)].map((code) => fromHex(code));
  return { genesis: withContracts(genesis, CREATOR, codes), accounts };
}
