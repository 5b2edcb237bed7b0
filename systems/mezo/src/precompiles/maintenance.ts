/** The part of mezod's Maintenance precompile that pauses the bridge. */
import { fromHex } from "@coracle/evm";
import { bool } from "./abi.ts";
import { addresses } from "./addresses.ts";
import { requireOwner } from "./assets-bridge/assets-bridge.ts";
import { BridgeState } from "./assets-bridge/state.ts";
import { event, type MethodCall, precompile, view, write } from "./precompile.ts";
import { slotsIn } from "./storage.ts";

const BridgeLockdownSet = event("BridgeLockdownSet", [], [bool, bool]);
const bridgeOf = ({ state }: MethodCall) => new BridgeState(slotsIn(state, fromHex(addresses.assetsBridge)));

export const maintenance = precompile(addresses.maintenance, {
  /** Pauses minting, withdrawals or both. Deposits made during a pause are minted afterwards. */
  setBridgeLockdown: write([bool, bool], [bool], (call, isInPaused, isOutPaused) => {
    requireOwner(call);
    const { depositsPaused, withdrawalsPaused } = bridgeOf(call);
    depositsPaused.number = BigInt(isInPaused);
    withdrawalsPaused.number = BigInt(isOutPaused);
    call.emit(BridgeLockdownSet, isInPaused, isOutPaused);
    return [true];
  }),
  getBridgeLockdown: view([], [bool, bool], (call) => {
    const { depositsPaused, withdrawalsPaused } = bridgeOf(call);
    return [depositsPaused.number === 1n, withdrawalsPaused.number === 1n];
  }),
});
