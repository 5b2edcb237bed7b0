/**
 * Creates a backup: a folder with the chain, as `mezod backup` writes it, and the ConfigMaps and Secrets to run it.
 */
import { stat, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { type BackupContext, copyOutput, isLocalFailure, saveFolder } from "@coracle/backup";
import { checkedJson } from "@coracle/base/integrity";
import { isPodReady, nameOf } from "@coracle/kube";
import type { Pod } from "kubernetes-types/core/v1.js";
import type { EthereumIdentity } from "../bridge/identity.ts";
import { listMistakes, MezoError, messageOf } from "../errors.ts";
import { jsonText } from "../files.ts";
import { MANIFESTS, manifestNameOf, moved, targetOf } from "../names.ts";
import {
  CONTAINER,
  FILES,
  GENESIS,
  HOME,
  readConfigMap,
  runningValidators,
  type SavedObjects,
  SETTINGS,
  validatorSets,
} from "./context.ts";
import { readRecord } from "./ethereum-record.ts";
import { checkChain } from "./folder.ts";
import { isSpare, keystoresOf, readKeySecrets } from "./keys.ts";

export const COPY_COMMAND = ["mezod", "backup", "--home", HOME];

export interface Saved {
  readonly folder: string;
  readonly height: number;
  readonly sizeBytes: number;
  readonly withKeys: boolean;
  readonly text: string;
}

/** Creates the folder completely or not at all. Only the owner can read it. */
export async function save(
  context: BackupContext,
  { parent, withKeys }: { readonly parent: string; readonly withKeys: boolean },
): Promise<Saved> {
  const pods = await sourcePods(context);
  const failures: string[] = [];
  const saved = await saveFolder(parent, "mezo", async (draft) => {
    const objects = await saveObjects(context, draft, withKeys);
    const height = await copyFromAny(pods, (name) => copyChain(context, name, draft, objects), failures);
    return { label: `block-${height}`, height, sizeBytes: (await stat(join(draft, FILES.chain))).size };
  });
  const keys = withKeys ? "It has the validators' keys: keep it secret." : "It has no keys.";
  return {
    ...saved,
    withKeys,
    text: [`The chain up to block ${saved.height} is in ${saved.folder}. ${keys}`, ...failures].join("\n"),
  };
}

/** Writes all of a backup but its chain. */
export async function saveObjects(context: BackupContext, folder: string, withKeys: boolean): Promise<SavedObjects> {
  const objects = await readObjects(context, withKeys);
  if (withKeys) await requireAllKeystores(context, objects);
  const text = checkedJson({ ...objects, ethereum: await recordOfAny(context, await sourcePods(context)) });
  await writeFile(join(folder, FILES.objects), jsonText(JSON.parse(text)), { mode: 0o600 });
  return objects;
}

export const hasReadyMember = async (context: BackupContext): Promise<boolean> =>
  (await runningValidators(context)).some(isPodReady);

/** Prefers ready validators, because the others have fewer blocks. */
export async function sourcePods(context: BackupContext): Promise<readonly Pod[]> {
  const running = await runningValidators(context);
  if (running.length > 0) return running.some(isPodReady) ? running.filter(isPodReady) : running;
  throw new MezoError(
    "missing",
    `No validator is running, so there is nothing to copy. See: coracle status ${targetOf(context)}`,
  );
}

/** Adds a line to `failures` for each validator that it passes over. */
async function copyFromAny(
  pods: readonly Pod[],
  copy: (pod: string) => Promise<number>,
  failures: string[],
): Promise<number> {
  for (const name of pods.map(nameOf)) {
    try {
      return await copy(name);
    } catch (error) {
      if (isLocalFailure(error)) throw error;
      failures.push(`The chain of ${name} could not be copied: ${messageOf(error)}`);
    }
  }
  throw new MezoError("invalid", `No backup was made:${listMistakes(failures)}`);
}

async function copyChain(context: BackupContext, name: string, draft: string, objects: SavedObjects): Promise<number> {
  const file = join(draft, FILES.chain);
  const { code, stderr } = await copyOutput(context, { name, container: CONTAINER }, COPY_COMMAND, file);
  if (code !== 0) throw new MezoError("invalid", stderr.trim() || `mezod ended with code ${code}.`);
  // Checked here too, because of the way here, and because a validator of an earlier release checks nothing.
  return (await checkChain(draft, objects.configMaps)).height;
}

/** A validator with a new disk may have no record yet. */
async function recordOfAny(context: BackupContext, pods: readonly Pod[]): Promise<EthereumIdentity | undefined> {
  const failures: string[] = [];
  for (const pod of pods) {
    const record = await readRecord(context, nameOf(pod)).catch((error) => void failures.push(messageOf(error)));
    if (record) return record;
  }
  if (failures.length > 0) throw new MezoError("invalid", `No backup was made:${listMistakes(failures)}`);
  return undefined;
}

/** A validator runs on after its Secret was deleted. */
async function requireAllKeystores(
  context: BackupContext,
  { secrets, spareSecrets = [] }: SavedObjects,
): Promise<void> {
  const saved = [...secrets, ...spareSecrets].map(nameOf);
  const missing = (await validatorSets(context))
    .flatMap((set) => keystoresOf(context, set))
    .find((name) => !saved.includes(manifestNameOf(context, name) ?? name));
  if (missing === undefined) return;
  throw new MezoError(
    "missing",
    `No backup was made: the Secret ${missing} with a validator's keys is gone. Create it again, or use --no-keys.`,
  );
}

export async function readObjects(context: BackupContext, withKeys: boolean): Promise<SavedObjects> {
  const secrets = (withKeys ? await readKeySecrets(context) : []).map((secret) => moved(secret, context, MANIFESTS));
  const maps = [GENESIS.map, SETTINGS.map].map((name) => readConfigMap(context, name));
  return {
    configMaps: (await Promise.all(maps)).map((map) => ({ ...map, metadata: { name: nameOf(map) } })),
    secrets: secrets.filter((secret) => !isSpare(secret)),
    spareSecrets: secrets.filter(isSpare),
  };
}
