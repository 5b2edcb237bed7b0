import type { Transaction } from "../transaction/transaction.ts";
import { failed } from "./errors.ts";

/** Throws if the maximum fee exceeds `cap`, which guards against typos. `cap` is in ether; 0 means no limit. */
export function requireFeeWithinCap(
  { maxFeePerGas, gasLimit }: Pick<Transaction, "maxFeePerGas" | "gasLimit">,
  cap: number,
): void {
  if (cap === 0) return;
  const fee = maxFeePerGas * gasLimit;
  if (cached.cap !== cap) cached = { cap, wei: BigInt(Math.round(cap * 1e9)) * 10n ** 9n };
  if (fee <= cached.wei) return;
  const inEther = (Number(fee / 10n ** 9n) / 1e9).toFixed(2);
  throw failed(`tx fee (${inEther} ether) exceeds the configured cap (${cap.toFixed(2)} ether)`);
}

/** Caches the cap in wei. It is the same for all transactions of a server. */
let cached = { cap: 0, wei: 0n };
