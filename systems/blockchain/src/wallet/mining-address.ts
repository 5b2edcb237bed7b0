/**
 * The address that receives a miner's rewards: the one that the operator set, or else one of the node's own wallet,
 * which is kept in a file beside it.
 */
import { readText } from "@coracle/base/text";
import { parseAddress } from "../address/address.ts";
import { AddressError } from "../address/errors.ts";
import type { AddressPrefixes } from "../address/prefixes.ts";
import { WalletError } from "../wallet-error.ts";
import type { Wallets } from "./api.ts";
import { replaceFile } from "./file/durable.ts";

/** The file beside the wallet with the address that was created for mining. */
export const MINING_ADDRESS_FILE = "mining_address.txt";

export interface MiningAddress {
  readonly address: string;
  readonly source: "setting" | "file" | "created";
}

/** Texts that people leave in a Secret that they should have filled in. */
const PLACEHOLDER = /your|placeholder|change[-_ ]?me|replace|example|miner[-_ ]?address|<|>|^x+$/i;

const isPlaceholder = (text: string | undefined): boolean =>
  text === undefined || text.trim() === "" || PLACEHOLDER.test(text);

/**
 * Uses the setting if it is an address of this network. If it is missing or a placeholder, uses the address in the
 * file, or else creates one and writes it there.
 *
 * Rejects with `bad-address` if the setting is mistyped, because rewards to a wrong address are lost for good.
 */
export async function miningAddress(
  setting: string | undefined,
  path: string,
  wallets: Wallets,
  prefixes: AddressPrefixes,
): Promise<MiningAddress> {
  const configured = setting?.trim();
  if (configured && (isAddress(configured, prefixes) || !isPlaceholder(configured)))
    return { address: checked(configured, "The mining address", prefixes), source: "setting" };
  const saved = await savedAddress(path);
  if (saved) return { address: checked(saved, path, prefixes), source: "file" };
  const wallet = await wallets.defaultWallet();
  const address = await wallet.newAddress({ label: "mining" });
  await replaceFile(path, `${address}\n`);
  return { address, source: "created" };
}

async function savedAddress(path: string): Promise<string | undefined> {
  const text = await readText(path).catch((error: NodeJS.ErrnoException) => {
    if (error.code === "ENOENT") return "";
    throw error;
  });
  return text.trim() || undefined;
}

/** Checked before looking for placeholders, since an address may contain such a word by chance. */
function isAddress(text: string, prefixes: AddressPrefixes): boolean {
  try {
    parseAddress(text, prefixes);
    return true;
  } catch {
    return false;
  }
}

function checked(address: string, where: string, prefixes: AddressPrefixes): string {
  try {
    parseAddress(address, prefixes);
    return address;
  } catch (error) {
    if (!(error instanceof AddressError)) throw error;
    throw new WalletError("bad-address", `${where} is not an address of this network: ${error.message}.`, {
      cause: error,
    });
  }
}
