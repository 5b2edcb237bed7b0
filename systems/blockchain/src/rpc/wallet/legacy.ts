/** JSON-RPC methods of Bitcoin Core's legacy wallets. They answer as Bitcoin Core does for wallets with descriptors. */
import type { RpcMethod } from "../context.ts";
import { RpcError } from "../errors.ts";
import { optional, param } from "../method.ts";
import type { MethodName } from "../method-classes.ts";
import { walletMethod } from "./common.ts";

const LEGACY_ONLY = "Only legacy wallets are supported by this command";

/** The method, its parameters, and the answer. */
const REFUSED: readonly (readonly [name: MethodName, parameters: readonly string[], answer: string])[] = [
  ["addmultisigaddress", ["nrequired", "keys", "label", "address_type"], LEGACY_ONLY],
  ["dumpprivkey", ["address"], LEGACY_ONLY],
  ["dumpwallet", ["filename"], LEGACY_ONLY],
  ["importaddress", ["address", "label", "rescan", "p2sh"], LEGACY_ONLY],
  ["importmulti", ["requests", "options"], LEGACY_ONLY],
  ["importprivkey", ["privkey", "label", "rescan"], LEGACY_ONLY],
  ["importpubkey", ["pubkey", "label", "rescan"], LEGACY_ONLY],
  ["importwallet", ["filename"], LEGACY_ONLY],
  ["migratewallet", ["wallet_name", "passphrase"], "Error: This wallet is already a descriptor wallet"],
  ["newkeypool", [], LEGACY_ONLY],
  ["sethdseed", ["newkeypool", "seed"], LEGACY_ONLY],
];

const ignored = optional(param.json("ignored"));

export const legacyMethods: readonly RpcMethod[] = REFUSED.map(([name, parameters, answer]) =>
  walletMethod(
    name,
    "refused: wallets here have descriptors",
    Object.fromEntries(parameters.map((one) => [one, ignored])),
    () => {
      throw new RpcError("walletError", answer);
    },
  ),
);
