/**
 * Creates a backup: a folder with the chain, as `mezod backup` writes it, and the ConfigMaps and Secrets to run it.
 */
import { createReadStream } from "node:fs";
import { stat, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { type BackupContext, copyOutput, saveFolder } from "@coracle/drill";
import { isPodReady, nameOf, resources } from "@coracle/kube";
import type { Pod } from "kubernetes-types/core/v1.js";
import { listMistakes, MezoError, messageOf } from "../errors.ts";
import { jsonText } from "../files.ts";
import { CONTAINER, FILES, GENESIS, HOME, type SavedObjects, SETTINGS } from "./context.ts";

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
    await writeFile(join(draft, FILES.objects), jsonText(await readObjects(context, withKeys)), { mode: 0o600 });
    const file = join(draft, FILES.chain);
    const height = await copyFromAny(context, pods, file, failures);
    return { label: `block-${height}`, height, sizeBytes: (await stat(file)).size };
  });
  const keys = withKeys ? "It has the validators' keys: keep it secret." : "It has no keys.";
  return {
    ...saved,
    withKeys,
    text: [`The chain up to block ${saved.height} is in ${saved.folder}. ${keys}`, ...failures].join("\n"),
  };
}

/** Prefers ready validators, because the others have fewer blocks. */
async function sourcePods({ kube, namespace }: BackupContext): Promise<readonly Pod[]> {
  const { items } = await kube.list(resources.pods, { namespace });
  const running = items.filter(({ status }) =>
    status?.containerStatuses?.some(({ name, state }) => name === CONTAINER && state?.running),
  );
  if (running.length > 0) return running.some(isPodReady) ? running.filter(isPodReady) : running;
  throw new MezoError("missing", "No validator is running, so there is nothing to copy. See: coracle status mezo");
}

/** Adds a line to `failures` for each validator that it passes over. */
async function copyFromAny(
  context: BackupContext,
  pods: readonly Pod[],
  file: string,
  failures: string[],
): Promise<number> {
  for (const name of pods.map(nameOf)) {
    try {
      return await copyChain(context, name, file);
    } catch (error) {
      failures.push(`The chain of ${name} could not be copied: ${messageOf(error)}`);
    }
  }
  throw new MezoError("invalid", `No backup was made:${listMistakes(failures)}`);
}

async function copyChain(context: BackupContext, name: string, file: string): Promise<number> {
  const command = ["mezod", "backup", "--home", HOME];
  const { code, stderr } = await copyOutput(context, { name, container: CONTAINER }, command, file);
  if (code !== 0) throw new MezoError("invalid", stderr.trim() || `mezod ended with code ${code}.`);
  // Checked here too, because of the way here, and because a validator of an earlier release checks nothing.
  const { verifyCopy } = await import("@coracle/evm");
  return Number((await verifyCopy(createReadStream(file))).number);
}

export async function readObjects({ kube, namespace }: BackupContext, withKeys: boolean): Promise<SavedObjects> {
  const withNameOnly = <T extends { readonly metadata?: { readonly name?: string } }>(object: T): T => ({
    ...object,
    metadata: { name: nameOf(object) },
  });
  const maps = [GENESIS.map, SETTINGS.map].map((name) => kube.get(resources.configMaps, name, { namespace }));
  const kept = withKeys ? (await kube.list(resources.secrets, { namespace })).items.filter(isKeystore) : [];
  return { configMaps: (await Promise.all(maps)).map(withNameOnly), secrets: kept.map(withNameOnly) };
}

const isKeystore = (object: { readonly metadata?: { readonly name?: string } }): boolean =>
  /^mezo-node-.*-keystore$/.test(nameOf(object));
