/** `mezo_bridgeStatus` and `mezo_getTransfers` of JSON-RPC. Only the chain's thread has the sidecar's reports. */
import { invalidParameters, type NodeService, RpcError, toQuantity } from "@coracle/evm";
import { isHash } from "../bridge/deposits.ts";
import { messageOf } from "../errors.ts";
import type { Bridge } from "./bridge.ts";
import { QUANTITY } from "./bridge-reads.ts";

type BridgeMethod = (bridge: Bridge, parameters: readonly unknown[]) => unknown;

/** Reads a transaction's hash, or a number in digits or as a quantity. */
function idOf(value: unknown): string {
  const text = typeof value === "string" ? value : "";
  if (isHash(text) || /^[1-9]\d{0,37}$/.test(text)) return text;
  if (QUANTITY.test(text) && BigInt(text) > 0n) return String(BigInt(text));
  throw invalidParameters("a transfer has a number from 1 on, or the hash of a transaction; both in quotes");
}

/** EIP-1474's "resource unavailable". */
const UNAVAILABLE = -32002;

const methods: Readonly<Record<string, BridgeMethod>> = {
  mezo_bridgeStatus(bridge) {
    const { lastDeposit, lastWithdrawal, minted, withdrawn, pending, lockFailure, withdrawalFailure, ...status } =
      bridge.status();
    return {
      assetsLockedSequenceTip: toQuantity(lastDeposit),
      assetsUnlockedSequenceTip: toQuantity(lastWithdrawal),
      btcMinted: toQuantity(minted),
      btcBurnt: toQuantity(withdrawn),
      bridgeInPaused: status.isInPaused,
      bridgeOutPaused: status.isOutPaused,
      pendingAssetsLocked: toQuantity(pending),
      sidecar: { isAnswering: lockFailure === undefined, lastError: lockFailure ?? null },
      attestation: { lastError: withdrawalFailure ?? null },
      blockNumber: toQuantity(status.height),
      btcSupply: toQuantity(status.supply),
      assetsLockedSequenceStart: toQuantity(status.depositStart),
      assetsUnlockedSequenceStart: toQuantity(status.withdrawalStart),
      settledWithdrawals: status.settled,
      ethereum: status.ethereum ?? null,
      health: bridge.health(),
    };
  },
  /** Returns the deposits and withdrawals with this number, or of the transaction with this hash. */
  mezo_getTransfers(bridge, [id, given]) {
    const direction = given ?? undefined;
    if (direction !== undefined && direction !== "deposit" && direction !== "withdrawal")
      throw invalidParameters("the direction is deposit or withdrawal");
    return bridge.transfers.find(idOf(id), direction).catch((error: unknown) => {
      throw new RpcError(UNAVAILABLE, messageOf(error));
    });
  },
};

export const bridgeMethods = (bridge: Bridge): NonNullable<NodeService["extension"]> => ({
  methods: Object.keys(methods),
  call: async (name, parameters) => methods[name]?.(bridge, parameters),
});
