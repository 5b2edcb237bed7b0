/** `createwallet`: creates the wallet if it does not exist, and prints a new address with each call. */
import { callRpc, type RpcTarget } from "./rpc-client.ts";
import { askSecret } from "./secret-parameters.ts";
import type { StandardInput } from "./standard-input.ts";

export interface CreateWalletOptions {
  /** Ask for a passphrase that encrypts the wallet. */
  readonly encrypt?: boolean;
  /** Ask for the mnemonic of an existing wallet and restore it. */
  readonly restore?: boolean;
}

/** A new encrypted wallet is locked at once. This is long enough to read its mnemonic. */
const UNLOCK_SECONDS = 10;

export async function createWallet(
  node: RpcTarget,
  name: string,
  { encrypt, restore }: CreateWalletOptions,
  input: StandardInput,
  print: (line: string) => void,
): Promise<void> {
  const wallet = { ...node, wallet: name };
  const names = (await callRpc(node, "listwallets", [])) as readonly string[];
  if (!names.includes(name)) {
    const mnemonic = restore ? await askSecret("words", input) : undefined;
    const passphrase = encrypt ? await askSecret("new passphrase", input) : undefined;
    await callRpc(node, "createwallet", { wallet_name: name, passphrase, mnemonic });
    if (!restore)
      print(`Write these words down; who has them has the wallet:\n${await mnemonicOf(wallet, passphrase)}`);
  }
  print(`Your new address: ${String(await callRpc(wallet, "getnewaddress", []))}`);
}

async function mnemonicOf(wallet: RpcTarget, passphrase: string | undefined): Promise<string> {
  if (passphrase) await callRpc(wallet, "walletpassphrase", [passphrase, UNLOCK_SECONDS]);
  const { mnemonic } = (await callRpc(wallet, "getmnemonic", [])) as { readonly mnemonic: string };
  if (passphrase) await callRpc(wallet, "walletlock", []);
  return mnemonic;
}
