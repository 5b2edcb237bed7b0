import { join } from "node:path";
import { linkApplets } from "./applets.ts";
import { linkBuiltInPrograms } from "./built-in-programs.ts";
import type { ImageOptions } from "./resolve.ts";
import type { ImageTable } from "./types.ts";

/** The options for resolving images. Creates the folders of programs below the cluster's folder. */
export async function imageOptions(dir: string, table: ImageTable): Promise<ImageOptions> {
  const hostPath = process.env.PATH ?? "";
  const applets = await linkApplets(join(dir, "applets"));
  return { table, applets, programs: linkBuiltInPrograms(join(dir, "programs"), hostPath), hostPath };
}
