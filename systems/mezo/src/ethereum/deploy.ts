/**
 * Deploys the test token and the bridge on a development chain whose node signs for its own accounts (anvil, Hardhat).
 */

import { TestTBTC } from "../bridge/contracts.ts";
import type { EthereumNode } from "../bridge/ethereum-node.ts";
import { MezoError } from "../errors.ts";
import type { Contracts } from "./coins.ts";
import { bridgeCreation } from "./creation.ts";
import { openSender } from "./sender.ts";

/**
 * `validators` are the addresses of the validators that sign withdrawals. Rejects with MezoError `config` on mainnet
 * and Sepolia, where the token would be worthless but the gas would cost real money.
 */
export async function deployBridge(
  node: EthereumNode,
  validators: readonly string[],
  signal: AbortSignal,
  mezoChainId?: bigint,
): Promise<Contracts> {
  const { send } = await openSender(node, signal);
  const deploy = async (data: string): Promise<string> => {
    const [receipt] = await send([{ data }]);
    if (receipt?.contractAddress) return receipt.contractAddress;
    throw new MezoError(
      "invalid",
      "The node mined the transaction that should create a contract, but there is no contract.",
    );
  };
  const token = await deploy(TestTBTC.bytecode);
  const bridge = await deploy(bridgeCreation(token, validators, mezoChainId));
  return { token, bridge };
}
