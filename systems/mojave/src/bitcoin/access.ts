/** The options for the Bitcoin node's URL and credentials. */
import { readText } from "@coracle/kube/text";
import { type ConfigOf, setting } from "@coracle/pod";
import { InvalidArgumentError } from "commander";
import { MojaveError, messageOf } from "../errors.ts";
import { BitcoinError } from "./errors.ts";
import type { BitcoinAddress } from "./rpc.ts";

/**
 * The options of all programs that use Bitcoin. There is no flag for the password, because other users of a machine can
 * see flags.
 */
export const BITCOIN_OPTIONS = {
  "bitcoin.url": setting.string({
    placeholder: "<url>",
    env: "BITCOIN_URL",
    help: "JSON-RPC of a Bitcoin node, such as http://127.0.0.1:18443",
  }),
  "bitcoin.user": setting.string({
    placeholder: "<name>",
    env: "BITCOIN_USER",
    help: "user of the Bitcoin node; its password is in a variable (env: BITCOIN_PASSWORD) or a file (env: BITCOIN_PASSWORD_FILE)",
  }),
  "bitcoin.cookie": setting.string({
    placeholder: "<file>",
    env: "BITCOIN_COOKIE_FILE",
    help: "the .cookie file of a node on this machine, instead of a user",
  }),
};

type BitcoinSettings = ConfigOf<typeof BITCOIN_OPTIONS>;

export const ASSUME_CURRENT = {
  "bitcoin.assumeCurrent": setting.custom({
    placeholder: "<hash|boolean>",
    env: "BITCOIN_ASSUME_CURRENT",
    help: "take a Bitcoin node without peers or a recent block as current: while this block is its newest, or always (default: false)",
    parse: parseHashOrBoolean,
  }),
};

function parseHashOrBoolean(text: string): string | boolean {
  if (text === "true" || text === "false") return text === "true";
  if (/^[0-9a-f]{64}$/i.test(text)) return text.toLowerCase();
  throw new InvalidArgumentError("Expected true, false, or a block's hash of 64 hexadecimal digits.");
}

export const FROM_HEIGHT = {
  fromHeight: setting.integer({
    placeholder: "<height>",
    help: "Bitcoin's height when the rollup began; earlier blocks are not read",
    min: 0,
    max: 2 ** 31,
  }),
};

export const FIRST_REVEAL = {
  firstReveal: setting.custom({
    placeholder: "<txid>",
    help: "the Bitcoin transaction with the rollup's first commitment (default: the earliest that has the sequencers' seal)",
    parse: parseTxid,
  }),
};

function parseTxid(text: string): string {
  if (/^[0-9a-f]{64}$/i.test(text)) return text.toLowerCase();
  throw new InvalidArgumentError("A transaction's id has 64 hexadecimal digits.");
}

/** Undefined if no node is configured. Throws `config` if the address is invalid. */
export function bitcoinAddress(settings: BitcoinSettings, env = process.env): BitcoinAddress | undefined {
  const { "bitcoin.url": url, "bitcoin.user": user = "", "bitcoin.cookie": cookie } = settings;
  if (!url) return undefined;
  // The message leaves out the URL, because it may contain a password.
  if (!URL.canParse(url) || new URL(url).username || new URL(url).password)
    throw new MojaveError("config", "--bitcoin.url is not valid: expected http://HOST:PORT, without a user.");
  const { BITCOIN_PASSWORD: password = "", BITCOIN_PASSWORD_FILE: file } = env;
  const passwordNow = async () => (file ? await readSecret(file, "password") : password);
  return { url, credentials: async () => (cookie ? readSecret(cookie, "cookie") : `${user}:${await passwordNow()}`) };
}

/** The manifests name a Bitcoin node even where none is installed. Then they have no password for it. */
export const hasCredentials = (settings: BitcoinSettings, env = process.env): boolean =>
  Boolean(settings["bitcoin.cookie"] || env.BITCOIN_PASSWORD || env.BITCOIN_PASSWORD_FILE);

/** For commands that can't do without Bitcoin. Throws `usage` if no node is configured. */
export function requireBitcoinAddress(settings: BitcoinSettings): BitcoinAddress {
  const address = bitcoinAddress(settings);
  if (address) return address;
  throw new MojaveError("usage", "Name a Bitcoin node with --bitcoin.url, or with BITCOIN_URL.");
}

/** Reads the file for every call, since a node writes a new cookie at each start and a Secret may change. */
async function readSecret(path: string, what: string): Promise<string> {
  try {
    return (await readText(path)).trim();
  } catch (cause) {
    const hint = what === "cookie" ? " A node writes it when it starts." : "";
    throw new BitcoinError("away", `The Bitcoin node's ${what} can't be read: ${messageOf(cause)}.${hint}`, { cause });
  }
}
