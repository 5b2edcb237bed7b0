import { lstatSync } from "node:fs";
import { replaceFile } from "@coracle/base/files";

/**
 * Writes a new secret unless the path exists. A failed write leaves no file that later starts would refuse. A broken
 * symbolic link stays, since it may lead to the real secret on a volume that is not mounted.
 */
export async function createSecretFile(path: string, secret: string | Uint8Array): Promise<void> {
  if (!lstatSync(path, { throwIfNoEntry: false })) await replaceFile(path, secret);
}
