/** The table of all the node's JSON-RPC methods. */
import type { RpcMethod } from "./context.ts";
import { blockScanMethods } from "./methods/block-scan.ts";
import { blockStatsMethods } from "./methods/block-stats.ts";
import { blockchainMethods } from "./methods/blockchain.ts";
import { chainStateMethods } from "./methods/chain-state.ts";
import { coinScanMethods } from "./methods/coin-scan.ts";
import { controlMethods } from "./methods/control.ts";
import { createTransactionMethods } from "./methods/create-transaction.ts";
import { descriptorUtilMethods } from "./methods/descriptors.ts";
import { feeMethods } from "./methods/fees.ts";
import { indexMethods } from "./methods/indexes.ts";
import { keyMethods } from "./methods/keys.ts";
import { mempoolMethods } from "./methods/mempool.ts";
import { miningMethods } from "./methods/mining.ts";
import { networkMethods } from "./methods/network.ts";
import { packageMethods } from "./methods/packages.ts";
import { proofMethods } from "./methods/proofs.ts";
import { psbtMethods } from "./methods/psbts.ts";
import { rawSigningMethods } from "./methods/raw-signing.ts";
import { snapshotMethods } from "./methods/snapshots.ts";
import { testingMethods } from "./methods/testing.ts";
import { transactionMethods } from "./methods/transactions.ts";

/** `more` are the methods of other parts, such as the wallet. */
export function rpcMethods(more: readonly RpcMethod[] = []): readonly RpcMethod[] {
  const all: RpcMethod[] = [
    ...blockchainMethods,
    ...indexMethods,
    ...blockStatsMethods,
    ...coinScanMethods(),
    ...blockScanMethods(),
    ...chainStateMethods,
    ...snapshotMethods,
    ...descriptorUtilMethods,
    ...transactionMethods,
    ...packageMethods,
    ...proofMethods,
    ...rawSigningMethods,
    ...psbtMethods,
    ...keyMethods,
    ...createTransactionMethods,
    ...mempoolMethods,
    ...feeMethods,
    ...miningMethods,
    ...networkMethods,
    ...testingMethods,
    ...more,
  ];
  all.push(...controlMethods(() => all));
  return all;
}
