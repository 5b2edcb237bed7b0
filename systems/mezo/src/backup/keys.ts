/** Finds the Secrets with keys: those of present and former validators, those that a restore replaced, the sidecar's. */
import { join } from "node:path";
import type { BackupContext, BackupResult, SaveKeysOptions } from "@coracle/backup";
import { replaceFile } from "@coracle/base/files";
import { quoted } from "@coracle/base/quote";
import { ifFound, isKubeError, nameOf, resources } from "@coracle/kube";
import type { StatefulSet } from "kubernetes-types/apps/v1.js";
import type { Secret } from "kubernetes-types/core/v1.js";
import { MezoError } from "../errors.ts";
import { jsonText } from "../files.ts";
import { manifestNameOf, ownName, type Scope } from "../names.ts";
import { FAUCET_SECRET, SIDECAR_SECRET, validatorSets } from "./context.ts";

/** A numbered series of Secrets has ended after this many absent names. */
const GAP_LIMIT = 10;

/** The lookahead leaves out the Secrets of a neighbour whose name begins like a validator's, such as `mezo-node-b`. */
const KEY_SECRET =
  /^(mezo-(faucet|node-(?!(.*-)?(node|faucet)-).*)-keystore|ethereum-sidecar-config)(-(replaced|restored)-\d+)?$/;

const hasKeys = (scope: Scope, name: string): boolean => KEY_SECRET.test(manifestNameOf(scope, name) ?? "");

/** Whether a restore has created the Secret. It is in no manifest, so it goes only with its namespace. */
const isCopy = (name: string): boolean => /-(replaced|restored)-\d+$/.test(name);

/** Whether a restore must keep the Secret, but not put it to use. */
export const isSpare = (secret: Secret): boolean => nameOf(secret) === SIDECAR_SECRET || isCopy(nameOf(secret));

/** The Secrets from which a validator mounts its signing key or its keyring. */
export function keystoresOf(scope: Scope, { spec }: StatefulSet): readonly string[] {
  const mounted = (spec?.template.spec?.volumes ?? []).flatMap(({ secret, projected }) => [
    { name: secret?.secretName, items: secret?.items },
    ...(projected?.sources ?? []).flatMap((source) => source.secret ?? []),
  ]);
  return mounted.flatMap(({ name = "", items = [] }) =>
    hasKeys(scope, name) || items.some(({ path }) => /priv_validator_key|keyring/.test(path)) ? [name] : [],
  );
}

/** They have no metadata but their names, so that they fit any namespace. */
export async function readKeySecrets(context: BackupContext): Promise<readonly Secret[]> {
  const mounted = (await validatorSets(context)).flatMap((set) => keystoresOf(context, set));
  const secrets = await context.kube.list(resources.secrets, { namespace: context.namespace }).then(
    ({ items }) => items.filter((secret) => hasKeys(context, nameOf(secret)) || mounted.includes(nameOf(secret))),
    (error: unknown) => {
      if (!isKubeError(error, "forbidden")) throw error;
      return readByName(context, mounted);
    },
  );
  return secrets.map((secret) => ({
    apiVersion: "v1",
    kind: "Secret",
    metadata: { name: nameOf(secret) },
    data: secret.data ?? {},
  }));
}

/**
 * The agent may not list Secrets, which would show it those of others in the namespace. So it tries the names in order,
 * and fails if its Role ends where a Secret must or may follow.
 */
async function readByName(context: BackupContext, mounted: readonly string[]): Promise<readonly Secret[]> {
  const { kube, namespace } = context;
  const found = new Map<string, Secret>();
  const read = async (name: string, isRequired: boolean): Promise<"found" | "absent" | "forbidden"> => {
    try {
      const secret = await kube.get(resources.secrets, name, { namespace }).catch(ifFound);
      if (secret) found.set(name, secret);
      return secret ? "found" : "absent";
    } catch (cause) {
      if (!isKubeError(cause, "forbidden")) throw cause;
      if (!isRequired) return "forbidden";
      const advice = `Grant the ServiceAccount ${ownName(context, "mezo-backup-agent")} \`get\` on it`;
      throw new MezoError("config", `No backup was made: the Secret ${name} may have keys. ${advice}.`, { cause });
    }
  };
  const keystores = new Set(mounted);
  const sidecar = ownName(context, SIDECAR_SECRET);
  const faucet = ownName(context, FAUCET_SECRET);
  if ((await read(faucet, false)) === "found") keystores.add(faucet);
  for (const name of [...keystores, sidecar]) await read(name, true);
  for (let number = 0, gap = 0; gap < GAP_LIMIT; number++) {
    const name = ownName(context, `mezo-node-${number}-keystore`);
    const outcome = await read(name, false);
    if (outcome !== "forbidden") keystores.add(name);
    gap = outcome === "found" ? 0 : gap + 1;
  }
  for (const name of [...keystores, sidecar])
    for (let number = 1, gap = 0; gap < GAP_LIMIT; number++) {
      const outcome = await read(`${spareStemOf(name)}-${number}`, gap === 0);
      if (outcome === "forbidden") break;
      gap = outcome === "found" ? 0 : gap + 1;
    }
  return [...found.values()];
}

/** Copies of a Secret have this name, and a number after it. */
export function spareStemOf(name: string): string {
  const original = name.replace(/-(replaced|restored)-\d+$/, "");
  return `${original}-${original.endsWith(SIDECAR_SECRET) ? "restored" : "replaced"}`;
}

export async function saveKeys(
  context: BackupContext,
  { folder, contextFlag = "" }: SaveKeysOptions,
): Promise<BackupResult> {
  const items = await readKeySecrets(context);
  const file = join(folder, "secrets.json");
  await replaceFile(file, jsonText({ apiVersion: "v1", kind: "List", items }));
  const command = `kubectl${contextFlag} create -n ${context.namespace} -f ${quoted(file)}`;
  const copies = items.map(nameOf).filter(isCopy);
  const lines = [`${file} has ${items.length} Secrets with keys. To import: ${command}`];
  if (copies.length > 0)
    lines.push(
      `Secrets that a restore has created stay as long as the namespace, and the import reports that they exist. To delete them: kubectl${contextFlag} delete secret -n ${context.namespace} ${copies.join(" ")}`,
    );
  return { text: lines.join("\n") };
}
