import { chainRoutes } from "./chain.ts";
import { miningRoutes } from "./mining.ts";
import { mnemonicRoutes } from "./mnemonic.ts";
import { paymentRoutes } from "./payments.ts";
import type { Route } from "./route.ts";
import { spendingRoutes } from "./spending.ts";
import { walletRoutes } from "./wallets.ts";

/** All routes of the API whose answers have the common envelope. Health checks and event streams are separate. */
export const routes: readonly Route[] = [
  ...chainRoutes,
  ...spendingRoutes,
  ...miningRoutes,
  ...walletRoutes,
  ...paymentRoutes,
  ...mnemonicRoutes,
];
