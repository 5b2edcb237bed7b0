import { BitcoinBridge } from "../bridge/contracts.ts";

const word = (value: bigint | number | string): string => BigInt(value).toString(16).padStart(64, "0");

/**
 * Returns the data that creates the bridge contract for a token. The validators' signatures are required to pay out
 * withdrawals. `mezoChainId` is the EVM chain id of their chain; the default is that of new chains.
 */
export function bridgeCreation(token: string, validators: readonly string[], mezoChainId = 31_611n): string {
  const validatorsOffset = 3 * 32; // The ABI puts the array after the constructor's three head words.
  const parameters = [token, validatorsOffset, mezoChainId, validators.length, ...validators];
  return BitcoinBridge.bytecode + parameters.map(word).join("");
}
