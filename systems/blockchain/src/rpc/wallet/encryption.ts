/** JSON-RPC methods for a wallet's passphrase and its mnemonic. */
import type { RpcMethod } from "../context.ts";
import { RpcError } from "../errors.ts";
import { param } from "../method.ts";
import { walletMethod } from "./common.ts";

const passphrase = param.string("the wallet's passphrase");

function required(text: string): string {
  if (text === "") throw new RpcError("invalidParameter", "passphrase cannot be empty");
  return text;
}

/** Bitcoin Core's words, which name the method. */
const requireEncrypted = (isEncrypted: boolean, method: string): void => {
  if (!isEncrypted)
    throw new RpcError(
      "walletWrongEncryptionState",
      `Error: running with an unencrypted wallet, but ${method} was called.`,
    );
};

export const encryptionMethods: readonly RpcMethod[] = [
  walletMethod(
    "encryptwallet",
    "gives the wallet a passphrase and locks it",
    { passphrase },
    async (wallet, values) => {
      await wallet.encrypt(required(values.passphrase));
      return "wallet encrypted; The mnemonic stays the same. Backups that were made before are not encrypted: destroy them.";
    },
    { "no-private-keys": "walletEncryptionFailed" },
  ),
  walletMethod(
    "walletpassphrase",
    "unlocks the wallet for a time",
    { passphrase, timeout: param.integer("seconds") },
    async (wallet, values) => {
      requireEncrypted(wallet.info().encrypted, "walletpassphrase");
      if (values.timeout < 0) throw new RpcError("invalidParameter", "Timeout cannot be negative.");
      await wallet.unlock(required(values.passphrase), Math.max(values.timeout, 1));
      return null;
    },
  ),
  walletMethod("walletlock", "locks the wallet", {}, (wallet) => {
    requireEncrypted(wallet.info().encrypted, "walletlock");
    wallet.lock();
    return null;
  }),
  walletMethod(
    "walletpassphrasechange",
    "changes the passphrase and locks the wallet",
    { oldpassphrase: passphrase, newpassphrase: passphrase },
    async (wallet, values) => {
      requireEncrypted(wallet.info().encrypted, "walletpassphrasechange");
      await wallet.changePassphrase(required(values.oldpassphrase), required(values.newpassphrase));
      return null;
    },
  ),
  walletMethod("getmnemonic", "the wallet's mnemonic; the wallet must be unlocked", {}, (wallet) => ({
    mnemonic: wallet.mnemonic(),
  })),
];
