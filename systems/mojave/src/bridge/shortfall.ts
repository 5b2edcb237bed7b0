/** What the bridge owes beyond what it holds. While there is any, payouts stop: they would go to whoever asks first. */
import { WEI_PER_SATOSHI } from "../records/mints.ts";
import type { Records } from "../records/records.ts";
import { totalsIn } from "./ledger/draft.ts";
import { advancedFees } from "./ledger/payments.ts";
import { problemIn } from "./problems.ts";

/** In wei. Undefined while the totals are stale. 0 does not mean that they are complete. */
export function knownShortfall(records: Records): bigint | undefined {
  const { isCurrent, held, owed } = totalsIn(records);
  if (!isCurrent || problemIn(records, "rebuilt")) return undefined;
  const shortfall = owed > held ? owed - held - advancedFees(records) : 0n;
  return shortfall > 0n ? shortfall * WEI_PER_SATOSHI : 0n;
}

export const hasShortfall = (records: Records): boolean => Boolean(knownShortfall(records));
