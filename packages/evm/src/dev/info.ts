/** What Hardhat and Foundry ask about a development chain. */
import { toHex, toQuantity } from "../bytes/hex.ts";
import type { ChainNode } from "../chain/node.ts";
import { version } from "../version.ts";

/**
 * Hardhat's network helpers and OpenZeppelin's upgrades work only with nodes whose names they know. This node supports
 * anvil's methods, so it uses anvil's name.
 */
const clientVersion = `anvil/v${version}/coracle`;

export const metadataOf = ({ chain }: ChainNode) => ({
  clientVersion,
  chainId: Number(chain.forks.chainId),
  instanceId: toHex(chain.genesisHash),
  latestBlockNumber: Number(chain.head.number),
  latestBlockHash: toHex(chain.headHash),
  snapshots: {},
});

export const infoOf = ({ chain: { head, headHash, forks }, poolHead: { baseFee, gasLimit } }: ChainNode) => ({
  currentBlockNumber: toQuantity(head.number),
  currentBlockTimestamp: Number(head.timestamp),
  currentBlockHash: toHex(headHash),
  hardFork: forks.rulesOf(head).fork,
  transactionOrder: "fees",
  environment: {
    baseFee: toQuantity(baseFee),
    chainId: Number(forks.chainId),
    gasLimit: toQuantity(gasLimit),
    gasPrice: toQuantity(baseFee),
  },
  forkConfig: {},
});
