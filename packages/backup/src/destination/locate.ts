/**
 * Recognises the parts of an archive, which is `ROOT/[installations/NAME/]SYSTEM/STORE/`. After a loss, people name
 * whichever folder they find, and "no backups" would make them give up data that is intact.
 */
import { BackupError, isBackupError } from "../errors.ts";
import { openDestination } from "./open.ts";
import type { Destination, DestinationOptions } from "./types.ts";
import { parseDestination } from "./url.ts";

export interface ArchivePart {
  /** The URL of the archive that has it, with `/installations/NAME` if it is an installation's. */
  readonly url: string;
  /** Whether the part is the folder of a system, or in it. */
  readonly isOfOneInstallation?: boolean;
  /** Set if the part belongs to one store. */
  readonly store?: string;
}

const INSTALLATIONS = "installations";
const CATALOGUE = "catalogue";
const STORE_FOLDERS = [CATALOGUE, "bases", "log", "events", "blocks"];
/** A folder that is not an archive's may have any number of others. */
const MAX_PROBED_FOLDERS = 50;

/**
 * Undefined if `text` names no archive and no part of one, or if it can't be read. Rejects with `bad-setting`, and names
 * the URL that works, if using the archive would not be what was asked for.
 */
export async function locateArchive(
  text: string,
  system: string,
  options?: DestinationOptions,
): Promise<ArchivePart | undefined> {
  const url = new URL(parseDestination(text).url);
  const names = url.pathname.split("/").filter(Boolean);
  const above = (levels: number): string => {
    const parent = new URL(url);
    parent.pathname = `/${names.slice(0, Math.max(0, names.length - levels)).join("/")}`;
    return parent.href;
  };
  const ask = async (levels: number, question: (folder: Destination) => Promise<boolean>): Promise<boolean> => {
    using folder = await openDestination(above(levels), options);
    return await question(folder).catch((error: unknown) => (isBackupError(error) ? false : Promise.reject(error)));
  };

  if (await ask(0, (folder) => isRoot(folder, system))) return { url: url.href };
  if (names.at(-1) === INSTALLATIONS && (await ask(1, (folder) => isRoot(folder, system)))) return { url: above(1) };
  const depth = await depthBelowSystem(names, ask);
  if (depth === undefined) return undefined;
  const [folder, store] = names.slice(-depth - 1);
  const root = above(depth + 1);
  if (folder !== system)
    throw new BackupError(
      "bad-setting",
      `${url.href} is a part of an archive, but not below a folder ${system}. If it is another system's, use ${root}. If it was copied, move it to FOLDER/${system}${depth > 0 ? `/${store}` : ""}, and use FOLDER.`,
    );
  if (depth > 2)
    throw new BackupError(
      "bad-setting",
      `${url.href} is a piece of an archive, and can't be used alone. Use ${above(depth - 1)}, and choose the moment with --to-time.`,
    );
  return { url: root, isOfOneInstallation: true, ...(store !== undefined && { store }) };
}

type Ask = (levels: number, question: (folder: Destination) => Promise<boolean>) => Promise<boolean>;

/** 0 for the folder of a system, 1 for that of a store, and so on. Undefined if it is not in an archive. */
async function depthBelowSystem(names: readonly string[], ask: Ask): Promise<number | undefined> {
  if (await ask(0, (folder) => isStore(folder, ""))) return 1;
  if (await ask(0, (folder) => hasStores(folder, ""))) return 0;
  const at = names.findLastIndex((name) => STORE_FOLDERS.includes(name));
  const levels = names.length - at;
  return at >= 0 && (await ask(levels, (folder) => isStore(folder, ""))) ? levels + 1 : undefined;
}

async function isRoot(destination: Destination, system: string): Promise<boolean> {
  if (await hasStores(destination, `${system}/`)) return true;
  for (const name of (await destination.folders(`${INSTALLATIONS}/`)).slice(0, MAX_PROBED_FOLDERS))
    if (await hasStores(destination, `${INSTALLATIONS}/${name}/${system}/`)) return true;
  return false;
}

async function hasStores(destination: Destination, folder: string): Promise<boolean> {
  for (const name of (await destination.folders(folder)).slice(0, MAX_PROBED_FOLDERS))
    if (await isStore(destination, `${folder}${name}/`)) return true;
  return false;
}

const isStore = async (destination: Destination, folder: string): Promise<boolean> =>
  (await destination.folders(folder)).includes(CATALOGUE);

/** The store that a path names, or `--store`. Throws `bad-setting` if they differ. */
export function storeOf({ store }: Pick<Destination, "store">, named: string | undefined): string | undefined {
  if (store === undefined || named === undefined || store === named) return named ?? store;
  throw new BackupError("bad-setting", `--from names store ${store}, but --store names ${named}. Leave out --store.`);
}

/** Spares a bucket the requests, and the wait if it does not answer, when its URL can't be that of a part. */
export function mayBeArchivePart(text: string, system: string): boolean {
  const address = parseDestination(text);
  return address.kind === "folder" || address.prefix.split("/").some((name) => [system, INSTALLATIONS].includes(name));
}
