import type { Executable, ForkRules } from "../types.ts";

/** Returns the gas that a transaction costs before any code runs (EIP-2, 2028, 2930, 3860 and 7702). */
export function intrinsicGas(
  transaction: Pick<Executable, "to" | "data" | "accessList" | "authorizationList">,
  rules: ForkRules,
): bigint {
  const { to, data, accessList = [], authorizationList = [] } = transaction;
  const isCreation = to === undefined;
  const nonZeroes = countNonZeroes(data);
  let gas = isCreation && rules.isHomestead ? 53_000 : 21_000;
  gas += nonZeroes * (rules.isIstanbul ? 16 : 68) + (data.length - nonZeroes) * 4;
  if (isCreation && rules.isShanghai) gas += Math.ceil(data.length / 32) * 2;
  for (const { storageKeys } of accessList) gas += 2_400 + storageKeys.length * 1_900;
  return BigInt(gas + authorizationList.length * 25_000);
}

/** Returns the minimum gas of a transaction with this calldata (EIP-7623), or 0 before Prague. */
export function floorGas(data: Uint8Array, rules: ForkRules): bigint {
  if (!rules.isPrague) return 0n;
  return 21_000n + 10n * BigInt(data.length + countNonZeroes(data) * 3);
}

function countNonZeroes(data: Uint8Array): number {
  let count = 0;
  for (let index = 0; index < data.length; index++) if (data[index] !== 0) count++;
  return count;
}
