/**
 * `api-keys`: creates the keys of the web API where they are missing. In Kubernetes, all webservers of an installation
 * share one pair of keys, kept in a Secret.
 */
import { connectKube, isInCluster, type KubeClient } from "@coracle/kube";
import { ensureSecret, PodError } from "@coracle/pod";
import { messageOf } from "../errors.ts";
import { isPublished } from "../web/access.ts";
import { chosenKeys, KEY_VARIABLES, keysPath, loadOrCreateKeys, newKey, readKeys, writeKeys } from "../web/api-keys.ts";

export interface ApiKeysOptions {
  /** The Secret's name. Used only in Kubernetes; elsewhere the keys are only in the file. */
  readonly secret: string | undefined;
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly log: (line: string) => void;
  /** Default: connects as the pod's service account. */
  readonly connect?: () => Promise<KubeClient>;
}

export async function prepareApiKeys({ secret, env, log, ...options }: ApiKeysOptions): Promise<void> {
  const chosen = chosenKeys({
    bitcoinApiAdminKey: env[KEY_VARIABLES.admin],
    bitcoinApiWalletKey: env[KEY_VARIABLES.wallet],
  });
  if (chosen.admin && chosen.wallet) return log("The environment has both keys.");
  const path = keysPath(env.WALLET_FILE || "wallets/wallets.dat");
  const { connect = () => connectKube({ env }) } = options;
  if (secret !== undefined && isInCluster(env)) return copyKeys(await connect(), secret, path, log);
  await loadOrCreateKeys(path, chosen);
  log(`The keys are in ${path}, which only its owner can read.`);
}

/**
 * Copies the Secret's keys to the file that the webserver reads.
 *
 * The pod must start even if only an operator can repair the Secret, and also if the API is away but the file already
 * has keys. So this reports such problems and resolves.
 */
async function copyKeys(kube: KubeClient, secret: string, path: string, log: (line: string) => void): Promise<void> {
  try {
    const make = { [KEY_VARIABLES.admin]: newKey, [KEY_VARIABLES.wallet]: newKey };
    const values = await ensureSecret({ kube, name: secret, make, isUnset: (key) => !key.trim() || isPublished(key) });
    await writeKeys(path, { admin: values[KEY_VARIABLES.admin] ?? "", wallet: values[KEY_VARIABLES.wallet] ?? "" });
    log(`The keys are those of the Secret ${secret}.`);
  } catch (error) {
    const kept = await readKeys(path);
    if (!(error instanceof PodError) && !(kept.admin && kept.wallet)) throw error;
    log(`${messageOf(error)}. Going on with this pod's own keys, in ${path}.`);
  } finally {
    kube.close();
  }
}
