/** The `mezo_*` methods of JSON-RPC, which show the bridge's state as this node sees it. */
import { invalidParameters, type NodeService, RpcError, toHex, toQuantity } from "@coracle/evm";
import { isHash } from "../bridge/deposits.ts";
import { messageOf } from "../errors.ts";
import type { Bridge } from "./bridge.ts";

type Row = (bridge: Bridge, parameters: readonly unknown[]) => unknown;

const QUANTITY = /^0x[0-9a-f]{1,32}$/i;

/** Reads a number that is at least 1. Returns `otherwise` if it is missing. */
function numberOf(value: unknown, otherwise: bigint): bigint {
  if (value === undefined || value === null) return otherwise;
  const number = typeof value === "string" && QUANTITY.test(value) ? BigInt(value) : 0n;
  if (number > 0n) return number;
  throw invalidParameters("withdrawals have numbers from 0x1 on");
}

/** Reads a transaction's hash, or a number in digits or as a quantity. */
function idOf(value: unknown): string {
  const text = typeof value === "string" ? value : "";
  if (isHash(text) || /^[1-9]\d{0,37}$/.test(text)) return text;
  if (QUANTITY.test(text) && BigInt(text) > 0n) return String(BigInt(text));
  throw invalidParameters("a transfer has a number from 1 on, or the hash of a transaction; both in quotes");
}

/** EIP-1474's "resource unavailable". */
const UNAVAILABLE = -32002;

const methods: Readonly<Record<string, Row>> = {
  mezo_bridgeStatus(bridge) {
    const { lockedTip, unlockedTip, minted, burnt, pending, lockFailure, withdrawalFailure, ...flags } =
      bridge.status();
    return {
      assetsLockedSequenceTip: toQuantity(lockedTip),
      assetsUnlockedSequenceTip: toQuantity(unlockedTip),
      btcMinted: toQuantity(minted),
      btcBurnt: toQuantity(burnt),
      bridgeInPaused: flags.isInPaused,
      bridgeOutPaused: flags.isOutPaused,
      pendingAssetsLocked: toQuantity(pending),
      sidecar: { isAnswering: lockFailure === undefined, lastError: lockFailure ?? null },
      attestation: { lastError: withdrawalFailure ?? null },
      blockNumber: toQuantity(flags.height),
      btcSupply: toQuantity(flags.supply),
      assetsLockedSequenceStart: toQuantity(flags.lockedStart),
      assetsUnlockedSequenceStart: toQuantity(flags.unlockedStart),
      settledWithdrawals: flags.settled,
      ethereum: flags.ethereum ?? null,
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
  /**
   * Returns the withdrawals from the first number to before the second, at most 1,000. mezod provides them over gRPC to
   * those who sign payouts.
   */
  mezo_assetsUnlockedEvents: (bridge, [start, end]) =>
    bridge.withdrawals(numberOf(start, 1n), numberOf(end, 2n ** 127n)).map(({ sequence, recipient, amount }) => ({
      unlockSequence: toQuantity(sequence),
      recipient: toHex(recipient),
      amount: toQuantity(amount),
    })),
};

export const bridgeMethods = (bridge: Bridge): NonNullable<NodeService["extension"]> => ({
  methods: Object.keys(methods),
  call: async (name, parameters) => methods[name]?.(bridge, parameters),
});
