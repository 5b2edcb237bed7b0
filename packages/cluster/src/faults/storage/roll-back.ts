/** Undoes recorded changes in the volumes of a stopped pod, the newest first. */
import { link, rename, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { FileDamage } from "../../machinery/fault-spec/api.ts";
import {
  type FileId,
  type FolderEntry,
  idOf,
  type NameRecord,
  type RemovedFile,
  type WriteRecord,
} from "../../network/preload/faults/journal-records.ts";
import { openToChange, setPermissions, type TreeEntry, unsharedFiles } from "./tree.ts";
import type { Change } from "./unsynced.ts";

type Location = Pick<TreeEntry, "name" | "hostPath">;

/** Stands for a folder, a symbolic link or a shared file. No record can name it. */
const UNTOUCHABLE = Symbol("untouchable");
/** A path, or a name with a lone surrogate, which is another name on disk. */
const NO_FILE_NAME = /^\.{0,2}$|[/\p{Surrogate}]/u;

/** Nothing outside of `tree` changes, whatever the pod has recorded. Resolves with one entry for each affected file. */
export async function rollBack(changes: readonly Change[], tree: readonly TreeEntry[]): Promise<FileDamage[]> {
  const files = new FileTable(tree);
  const counts = new Map<string, number>();
  const offsets = new Map<string, number>();
  for (const change of changes.toReversed()) {
    const name = await (change.type === "write" ? files.undoWrite(change) : files.undoName(change));
    if (name === undefined) continue;
    counts.set(name, (counts.get(name) ?? 0) + 1);
    if (change.type !== "write") continue;
    const offset = change.bytes === "" ? change.sizeBytes : change.offset;
    offsets.set(name, Math.min(offset, offsets.get(name) ?? offset));
  }
  return [...counts].map(([file, count]) => ({
    file,
    ...(offsets.has(file) && { offset: offsets.get(file) }),
    change: `${count} unsynced ${count === 1 ? "change" : "changes"} dropped`,
  }));
}

/** Knows files by the ids that they had for the pod, also after they were made anew. */
class FileTable {
  readonly #idByName = new Map<string, FileId | symbol>();
  /** These never move, so no symbolic link can get into their paths. */
  readonly #foldersById = new Map<FileId, Location>();
  readonly #locationsById = new Map<FileId, Location[]>();
  /** Set once a name has changed without a record. That change stays, and so must those before it. */
  #areNamesFinal = false;

  constructor(tree: readonly TreeEntry[]) {
    for (const entry of tree) {
      this.#idByName.set(entry.name, UNTOUCHABLE);
      if (entry.stats.isDirectory()) this.#foldersById.set(idOf(entry.stats), entry);
    }
    for (const file of unsharedFiles(tree)) this.#add(file, idOf(file.stats));
  }

  /** Resolves with the file's name, unless it is gone or lies elsewhere. */
  async undoWrite({ file, sizeBytes, offset, bytes, stamp }: WriteRecord): Promise<string | undefined> {
    const [location] = this.#locationsOf(file);
    if (!location) return undefined;
    await using handle = await openToChange(location.hostPath);
    const old = Buffer.from(bytes, "base64");
    if (old.length > 0) await handle.write(old, 0, old.length, offset);
    await handle.truncate(sizeBytes);
    // Before this creation, the inode belonged to another file.
    if (stamp === undefined) this.#locationsById.delete(file);
    return location.name;
  }

  async undoName({ entry, added, from, removed }: NameRecord): Promise<string | undefined> {
    const [location, origin] = [this.#locate(entry), from && this.#locate(from)];
    if (!location && !origin) return undefined;
    const isOriginFree = !from || (origin !== undefined && !this.#idByName.has(origin.name));
    this.#areNamesFinal ||= !location || !isOriginFree || this.#idByName.get(location.name) !== added?.file;
    if (!location || this.#areNamesFinal) return undefined;
    if (added) {
      await (origin ? rename(location.hostPath, origin.hostPath) : rm(location.hostPath));
      this.#remove(location, added.file);
      if (origin) this.#add(origin, added.file);
    }
    if (removed) await this.#bringBack(location, removed);
    return location.name;
  }

  async #bringBack(location: Location, removed: RemovedFile): Promise<void> {
    const [otherName] = removed.hasOtherNames ? this.#locationsOf(removed.file) : [];
    if (otherName) await link(otherName.hostPath, location.hostPath);
    else {
      await writeFile(location.hostPath, removed.bytes, { encoding: "base64", flag: "wx" });
      await setPermissions(location.hostPath, { ...removed, mode: removed.mode & 0o777 });
      this.#locationsById.delete(removed.file);
    }
    this.#add(location, removed.file);
  }

  #locate({ folder, name }: FolderEntry): Location | undefined {
    if (NO_FILE_NAME.test(name)) return undefined;
    const parent = this.#foldersById.get(folder);
    return parent && { name: `${parent.name}/${name}`, hostPath: join(parent.hostPath, name) };
  }

  #locationsOf(id: FileId): Location[] {
    return this.#locationsById.get(id) ?? [];
  }

  #add(location: Location, id: FileId): void {
    this.#idByName.set(location.name, id);
    this.#locationsById.set(id, [...this.#locationsOf(id), location]);
  }

  #remove({ name }: Location, id: FileId): void {
    const others = this.#locationsOf(id).filter((location) => location.name !== name);
    this.#idByName.delete(name);
    this.#locationsById.set(id, others);
  }
}
