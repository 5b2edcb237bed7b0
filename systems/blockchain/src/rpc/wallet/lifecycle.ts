/** JSON-RPC methods that create, load and back up wallets. */

import type { RpcMethod } from "../context.ts";
import { RpcError, throwInvalidParameter } from "../errors.ts";
import { optional, param, withDefault } from "../method.ts";
import { coins } from "../views/numbers.ts";
import { methodWithWalletErrors } from "../wallet-errors.ts";
import { ignored, lastBlock, walletMethod, walletOf } from "./common.ts";

const walletName = param.string("the wallet's name");
const load_on_startup = optional(param.boolean("load it when the node starts"));
/** The flags that Bitcoin Core knows but does not let anyone change. */
const FIXED_FLAGS = [
  "blank",
  "key_origin_metadata",
  "last_hardened_xpub_cached",
  "disable_private_keys",
  "descriptor_wallet",
  "external_signer",
];

export const lifecycleMethods: readonly RpcMethod[] = [
  methodWithWalletErrors(
    "createwallet",
    "makes a wallet, or restores one from its mnemonic",
    {
      wallet_name: walletName,
      disable_private_keys: withDefault(param.boolean("it only watches imported descriptors"), false),
      blank: withDefault(param.boolean("without keys, for imported descriptors"), false),
      passphrase: optional(param.string("encrypts the wallet")),
      avoid_reuse: optional(param.boolean("don't spend UTXOs of reused addresses")),
      descriptors: withDefault(param.boolean("must be true"), true),
      load_on_startup,
      external_signer: withDefault(param.boolean("must be false"), false),
      mnemonic: optional(param.string("words that restore a wallet (BIP 39)")),
      mnemonic_passphrase: optional(param.string("BIP 39's extension of the words")),
      birthday: optional(param.integer("height before which nothing was paid to it", 0)),
    },
    async ({ wallets }, values) => {
      const { passphrase: secret, mnemonic, mnemonic_passphrase: mnemonicPassphrase, birthday } = values;
      const { disable_private_keys: watchOnly, blank } = values;
      if (!values.descriptors)
        throw new RpcError("walletError", "Compiled without bdb support (required for legacy wallets)");
      if (values.external_signer)
        throw new RpcError("walletError", "Compiled without external signing support (required for external signing)");
      if (secret && watchOnly)
        throw new RpcError(
          "walletError",
          "Passphrase provided but private keys are disabled. A passphrase is only used to encrypt private keys, so cannot be used for wallets with private keys disabled.",
        );
      // As in Bitcoin Core, an empty passphrase means none.
      const passphrase = secret === "" ? undefined : secret;
      const choices = { watchOnly, blank, avoidReuse: values.avoid_reuse, atStart: values.load_on_startup };
      const options = { mnemonic, mnemonicPassphrase, birthday, passphrase, ...choices };
      const { name } = await wallets.create(values.wallet_name, options);
      const warnings = ["Empty string given as passphrase, wallet will not be encrypted."];
      return { name, ...(secret === "" && { warnings }) };
    },
    { "bad-argument": "walletError" },
  ),
  methodWithWalletErrors(
    "loadwallet",
    "loads a wallet",
    { filename: walletName, load_on_startup },
    async ({ wallets }, values) => {
      const { name } = await wallets.load(values.filename, values.load_on_startup);
      return { name };
    },
    { exists: "walletAlreadyLoaded", "not-found": "walletNotFound" },
  ),
  methodWithWalletErrors(
    "unloadwallet",
    "unloads a wallet",
    { wallet_name: optional(walletName), load_on_startup },
    async (context, { wallet_name: name, load_on_startup: atStart }, call) => {
      if (name !== undefined && call.wallet !== undefined && name !== call.wallet)
        throw new RpcError(
          "invalidParameter",
          "RPC endpoint wallet and wallet_name parameter specify different wallets",
        );
      await context.wallets.unload(name ?? walletOf(context, call).name, atStart);
      return {};
    },
    { "not-found": "walletNotFound" },
  ),
  methodWithWalletErrors("listwallets", "the loaded wallets", {}, ({ wallets }) =>
    wallets.loaded().map(({ name }) => name),
  ),
  methodWithWalletErrors("listwalletdir", "all wallets of the node", {}, ({ wallets }) => ({
    wallets: wallets.names().map((name) => ({ name })),
  })),
  methodWithWalletErrors(
    "restorewallet",
    "restores a wallet from a backup file",
    { wallet_name: walletName, backup_file: param.string("path at the node"), load_on_startup },
    async ({ wallets }, values) => {
      const { name } = await wallets.restore(values.wallet_name, values.backup_file, values.load_on_startup);
      return { name };
    },
    { exists: "walletAlreadyExists", "not-found": "invalidParameter" },
  ),
  walletMethod(
    "backupwallet",
    "writes the wallet to a file at the node",
    { destination: param.string("path") },
    async (wallet, values) => {
      await wallet.backup(values.destination);
      return null;
    },
  ),
  walletMethod("getwalletinfo", "the wallet's state", {}, (wallet, _, context) => {
    const info = wallet.info();
    const { trusted, pending, immature } = wallet.balances();
    const { scan } = info;
    return {
      walletname: info.name,
      walletversion: WALLET_VERSION,
      format: "coracle",
      balance: coins(trusted),
      unconfirmed_balance: coins(pending),
      immature_balance: coins(immature),
      txcount: info.transactions,
      keypoolsize: info.unusedAddresses,
      keypoolsize_hd_internal: info.unusedChangeAddresses,
      ...(info.encrypted && { unlocked_until: info.unlockedUntil }),
      paytxfee: coins((info.defaultFeeRate ?? 0) * 1_000),
      private_keys_enabled: info.hasPrivateKeys,
      avoid_reuse: info.avoidReuse,
      scanning: scan
        ? { duration: Math.floor((context.now() - scan.sinceMs) / 1_000), progress: scan.progress }
        : false,
      descriptors: true,
      external_signer: false,
      blank: info.isBlank,
      birthheight: info.birthday,
      birthtime: info.isBlank ? undefined : context.chain.at(info.birthday)?.time,
      ...lastBlock(wallet, context),
    };
  }),
  walletMethod(
    "setwalletflag",
    "turns `avoid_reuse` on or off",
    { flag: param.string("avoid_reuse"), value: withDefault(param.boolean("the new state"), true) },
    async (wallet, { flag, value }) => {
      if (FIXED_FLAGS.includes(flag)) return throwInvalidParameter(`Wallet flag is immutable: ${flag}`);
      if (flag !== "avoid_reuse") return throwInvalidParameter(`Unknown wallet flag: ${flag.slice(0, 100)}`);
      if (wallet.info().avoidReuse === value)
        return throwInvalidParameter(`Wallet flag is already set to ${value}: ${flag}`);
      await wallet.setAvoidReuse(value);
      return { flag_name: flag, flag_state: value };
    },
  ),
  walletMethod(
    "upgradewallet",
    "does nothing: all wallets have the newest version",
    { version: ignored },
    (wallet) => ({
      wallet_name: wallet.name,
      previous_version: WALLET_VERSION,
      current_version: WALLET_VERSION,
      result: "Already at latest version. Wallet version unchanged.",
    }),
  ),
];

/** What Bitcoin Core calls its newest wallets. */
const WALLET_VERSION = 169_900;
