/**
 * Determines the API keys when a node starts, and informs its operator. New keys are shown once on a terminal and never
 * written to a log.
 */
import { type Logger, podIdentity } from "@coracle/pod";
import { type ApiKeys, isPublished } from "./access.ts";
import { chosenKeys, KEY_VARIABLES, type KeySettings, keysPath, loadOrCreateKeys } from "./api-keys.ts";

export async function openKeys(
  settings: KeySettings & { readonly walletFile: string },
  logger: Logger,
): Promise<ApiKeys> {
  const path = keysPath(settings.walletFile);
  const { keys, created } = await loadOrCreateKeys(path, chosenKeys(settings));
  for (const [variable, key] of [
    [KEY_VARIABLES.admin, settings.bitcoinApiAdminKey],
    [KEY_VARIABLES.wallet, settings.bitcoinApiWalletKey],
  ])
    if (isPublished(key ?? ""))
      logger.warn("this key has been published, so a random one is used instead", { variable, usedInstead: path });
  const shown = Object.entries(created).map(([role, key]) => `  ${role.padEnd(8)}${key}\n`);
  if (shown.length === 0) return keys;
  logger.info("created random keys for the web API, and saved them in a file that only its owner can read", { path });
  if (podIdentity().inKubernetes)
    logger.warn("other webservers have other keys: apply this version's manifests, so that all share the same");
  if (process.stderr.isTTY)
    process.stderr.write(`\nKeys of this node's web API, shown this once:\n${shown.join("")}\n`);
  return keys;
}
