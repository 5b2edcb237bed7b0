/**
 * What a failure's folder leaves out stays on the machine that ran the drill, in `$CORACLE_HOME/left-out/ID`. That is
 * not below `drills/`, since people upload their whole folder of reports.
 *
 * @format drills: `$CORACLE_HOME/left-out/PRIVATE_ID/`
 * What a failure's folder leaves out: `values.json`, with each placeholder's value, and `module-path`. Unless you
 * declared logs harmless, this folder also contains the complete `logs/`, `history.txt` and `report.json`.
 * @since 0.5.0: the folder is written.
 */
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { usageError } from "../errors.ts";
import type { Home } from "../home.ts";
import type { Values } from "./left-out.ts";

export const VALUES_FILE = "values.json";
/** Has the path of the drill's module. It is not in the file of values, which the author may send to others. */
export const MODULE_FILE = "module-path";

export const isPrivateId = (id: unknown): boolean => typeof id === "string" && /^[0-9a-f]{24}$/.test(id);

export const privateDir = (home: Pick<Home, "dir">, id: string): string => join(home.dir, "left-out", id);

/** Undefined if the folder was written elsewhere, or by release 0.4.0. */
export const readPrivate = async (home: Pick<Home, "dir">, id: string | undefined, name: string) =>
  id === undefined ? undefined : readFile(join(privateDir(home, id), name), "utf8").catch(() => undefined);

/** Those that this machine has kept, and before them those of the option `--values`. */
export async function readValues(home: Pick<Home, "dir">, id: string | undefined, file?: string): Promise<Values> {
  const kept = JSON.parse((await readPrivate(home, id, VALUES_FILE)) ?? "{}");
  if (file === undefined) return kept;
  // The parser's message would quote the file.
  const given = await readFile(file, "utf8")
    .then(JSON.parse)
    .catch(() => undefined);
  if (typeof given === "object" && given !== null && !Array.isArray(given)) return { ...kept, ...given };
  throw usageError(`${file} can't be read as JSON such as { "<left-out-1>": "VALUE" }. Nothing was run.`);
}
