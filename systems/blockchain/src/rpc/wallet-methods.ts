/** The table of all the wallet's JSON-RPC methods. */
import type { RpcMethod } from "./context.ts";
import { addressInfoMethods } from "./wallet/address-info.ts";
import { addressMethods } from "./wallet/addresses.ts";
import { balanceMethods } from "./wallet/balances.ts";
import { coinMethods } from "./wallet/coins.ts";
import { descriptorMethods } from "./wallet/descriptors.ts";
import { encryptionMethods } from "./wallet/encryption.ts";
import { fundingMethods } from "./wallet/funding.ts";
import { historyMethods } from "./wallet/history.ts";
import { legacyMethods } from "./wallet/legacy.ts";
import { lifecycleMethods } from "./wallet/lifecycle.ts";
import { receivedMethods } from "./wallet/received.ts";
import { scanningMethods } from "./wallet/scanning.ts";
import { sendingMethods } from "./wallet/sending.ts";
import { signingMethods } from "./wallet/signing.ts";
import { simulationMethods } from "./wallet/simulation.ts";
import { sinceMethods } from "./wallet/since.ts";

export const walletMethods: readonly RpcMethod[] = [
  ...lifecycleMethods,
  ...encryptionMethods,
  ...scanningMethods,
  ...descriptorMethods,
  ...addressMethods,
  ...addressInfoMethods,
  ...balanceMethods,
  ...coinMethods,
  ...historyMethods,
  ...sinceMethods,
  ...receivedMethods,
  ...sendingMethods,
  ...fundingMethods,
  ...signingMethods,
  ...simulationMethods,
  ...legacyMethods,
];
