/**
 * The keys of the API. Keys that the settings lack are random. They are created at the first start and kept in a file
 * beside the wallets, so whoever can read the keys can also read the wallets.
 */

import { randomBytes } from "node:crypto";
import { dirname, join, resolve } from "node:path";
import { readText } from "@coracle/base/text";
import { BlockchainError } from "../errors.ts";
import { replaceFile } from "../wallet/file/durable.ts";
import { type ApiKeys, isPublished } from "./access.ts";

export interface KeySettings {
  readonly bitcoinApiAdminKey?: string | undefined;
  readonly bitcoinApiWalletKey?: string | undefined;
}

export const KEY_VARIABLES: Readonly<Record<keyof ApiKeys, string>> = {
  admin: "BITCOIN_API_ADMIN_KEY",
  wallet: "BITCOIN_API_WALLET_KEY",
};
const roles = ["admin", "wallet"] as const;

export const newKey = (): string => randomBytes(16).toString("hex");

export const keysPath = (walletFile: string): string => join(dirname(resolve(walletFile)), "api-keys.env");

/** The keys that the operator chose. Leaves out published example keys. */
export const chosenKeys = ({ bitcoinApiAdminKey, bitcoinApiWalletKey }: KeySettings): Partial<ApiKeys> => ({
  ...(isOwn(bitcoinApiAdminKey) && { admin: bitcoinApiAdminKey }),
  ...(isOwn(bitcoinApiWalletKey) && { wallet: bitcoinApiWalletKey }),
});

const isOwn = (key: string | undefined): key is string => key !== undefined && key.trim() !== "" && !isPublished(key);

/**
 * Resolves with the keys to use. `created` has those that were just created and written to the file. Rejects with
 * BlockchainError `config`.
 */
export async function loadOrCreateKeys(
  path: string,
  chosen: Partial<ApiKeys>,
): Promise<{ readonly keys: ApiKeys; readonly created: Partial<ApiKeys> }> {
  const saved = chosen.admin && chosen.wallet ? {} : await readKeys(path);
  const missing = roles.filter((role) => !chosen[role] && !saved[role]);
  const created: Partial<ApiKeys> = Object.fromEntries(missing.map((role) => [role, newKey()]));
  if (missing.length > 0) await writeKeys(path, { ...saved, ...created });
  const { admin = "", wallet = "" } = { ...saved, ...created, ...chosen };
  if (admin === wallet)
    throw new BlockchainError("config", `${KEY_VARIABLES.admin} and ${KEY_VARIABLES.wallet} must differ`);
  return { keys: { admin, wallet }, created };
}

/** Writes the file in a form that a shell can read: `. wallets/api-keys.env`. */
export const writeKeys = (path: string, keys: Partial<ApiKeys>): Promise<void> =>
  replaceFile(
    path,
    [
      "# Keys of this node's web API, sent as X-API-Key. To change one, write another and restart the node.",
      ...roles.filter((role) => keys[role]).map((role) => `${KEY_VARIABLES[role]}=${keys[role]}`),
      "",
    ].join("\n"),
  );

/** A value as a shell reads it: with or without quotes, and with a comment behind it. */
const assigned = (name: string, text: string): string | undefined => {
  const line = new RegExp(`^${name}=(?:"([^"\\n]*)"|'([^'\\n]*)'|(.+?))(?:\\s+#.*)?\\s*$`, "m").exec(text);
  return (line?.[1] ?? line?.[2] ?? line?.[3])?.trim();
};

/** The keys in the file; none if there is no file. */
export async function readKeys(path: string): Promise<Partial<ApiKeys>> {
  const text = await readText(path).catch((cause: NodeJS.ErrnoException) => {
    if (cause.code === "ENOENT") return "";
    throw new BlockchainError("config", `the API's keys can't be read: ${cause.message}`, { cause });
  });
  const found = roles.map((role) => [role, assigned(KEY_VARIABLES[role], text)]);
  return Object.fromEntries(found.filter(([, key]) => isOwn(key)));
}
