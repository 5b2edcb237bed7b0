/**
 * Notices a disk that was copied to another namespace or installation. A clone has the validators' keys, and often the
 * sidecar's settings too, so Ethereum would pay its withdrawals with the original's coins.
 *
 * @format mezo: `location` in the data folder
 * The namespace and the witness's name. A node uses them to detect that its disk was cloned.
 * @since 0.3.0: the file, which older releases ignore.
 */
import { rm } from "node:fs/promises";
import { join } from "node:path";
import { replaceFile } from "@coracle/base/files";
import { readText } from "@coracle/base/text";
import { inCluster, isInCluster } from "@coracle/kube";
import { codeOf } from "../errors.ts";

const fileIn = (data: string): string => join(data, "location");

/** The namespace, and the witness's name, which is the installation's. Undefined without the witness's token. */
export async function currentLocation(env = process.env): Promise<string | undefined> {
  if (!env.WITNESS || !isInCluster(env)) return undefined;
  const connection = await inCluster(env).catch(() => undefined);
  return connection && `${connection.namespace}/${env.WITNESS}`;
}

/** Returns a check that resolves with the problem if the disk was used elsewhere. A disk without a record gets one. */
export function checkLocation(
  data: string,
  locate: () => Promise<string | undefined>,
): () => Promise<string | undefined> {
  let isSame = false;
  const check = async (): Promise<string | undefined> => {
    const here = isSame ? undefined : await locate();
    if (here === undefined) return undefined;
    const recorded = await readText(fileIn(data)).catch((error: unknown) => {
      if (codeOf(error) !== "ENOENT") throw error;
      return replaceFile(fileIn(data), here).then(() => here);
    });
    isSame = recorded === here;
    return isSame
      ? undefined
      : `This disk is from the validators with the ConfigMap ${recorded}, so this node mints and pays nothing. If those still run, this is a copy. If they are gone for good, run in each validator's pod: mezod confirm-move`;
  };
  // Two callers at once must not both write the file.
  let running: Promise<string | undefined> | undefined;
  return () => {
    running ??= check().finally(() => {
      running = undefined;
    });
    return running;
  };
}

/** The operator's word that the chain now runs here. */
export const forgetLocation = (data: string): Promise<void> => rm(fileIn(data), { force: true });
