/** Saves a backup: a folder with the output of `mojave-sequencer backup`. */
import { open, stat, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { type BackupContext, copyOutput, ifFound, saveFolder } from "@coracle/drill";
import { isPodReady, nameOf, resources } from "@coracle/kube";
import { MojaveError } from "../errors.ts";
import { CONTAINER, CUSTODY_FILE, CUSTODY_MAP, ROLLUP_FILE } from "./context.ts";

const KEEP_KEYS = "Keep a copy of each, apart from the others: mojave-signer export-key";

export interface Saved {
  readonly folder: string;
  readonly height: number;
  readonly sizeBytes: number;
  readonly text: string;
}

/** Creates the folder completely or not at all. Only its owner can read it. */
export async function save(
  context: BackupContext,
  { parent, withKeys }: { readonly parent: string; readonly withKeys: boolean },
): Promise<Saved> {
  if (!withKeys)
    throw new MojaveError(
      "usage",
      "A rollup can't go on without its key, so every backup has it. Keep backups secret.",
    );
  const name = await sourcePod(context);
  // CUSTODY has only public keys, but all of them are needed to rebuild the multisig's script and spend its coins.
  const settings = await context.kube
    .get(resources.configMaps, CUSTODY_MAP, { namespace: context.namespace })
    .catch(ifFound);
  const custody = settings?.data?.CUSTODY;
  const saved = await saveFolder(parent, "mojave", async (draft) => {
    const file = join(draft, ROLLUP_FILE);
    const { code, stderr } = await copyOutput(
      context,
      { name, container: CONTAINER },
      ["mojave-sequencer", "backup"],
      file,
    );
    if (code !== 0) throw new MojaveError("invalid", `${name} could not be copied: ${stderr.trim()}`);
    const height = await heightIn(file);
    if (custody) await writeFile(join(draft, CUSTODY_FILE), `${custody}\n`, { mode: 0o600 });
    return { label: `block-${height}`, height, sizeBytes: (await stat(file)).size };
  });
  const text = `The rollup up to block ${saved.height} is in ${saved.folder}, with the sequencers' key: keep it secret.`;
  return { ...saved, text: custody ? `${text}\nThe signers' keys are not in it. ${KEEP_KEYS}` : text };
}

/** Prefers a standby, so that the leader has its time for blocks. */
async function sourcePod({ kube, namespace }: BackupContext): Promise<string> {
  const { items } = await kube.list(resources.pods, { namespace, labelSelector: `app=${CONTAINER}` });
  const ready = items.filter(isPodReady);
  const pod = ready.find(({ metadata }) => metadata?.labels?.role === "standby") ?? ready[0];
  if (pod) return nameOf(pod);
  throw new MojaveError("missing", "No sequencer is ready, so there is nothing to copy. See: coracle status mojave");
}

/** Reads the height from the file's first line. */
async function heightIn(file: string): Promise<number> {
  await using written = await open(file);
  const { buffer } = await written.read(Buffer.alloc(1024), 0, 1024, 0);
  return (JSON.parse(buffer.subarray(0, buffer.indexOf("\n")).toString()) as { readonly height: number }).height;
}
