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
import { tearOffset } from "./tear.ts";
import { openToChange, setPermissions, type TreeEntry, unsharedFiles } from "./tree.ts";
import type { Change } from "./unsynced.ts";

type Location = Pick<TreeEntry, "name" | "hostPath">;

/** Stands for a folder, a symbolic link or a shared file. No record can name it. */
const UNTOUCHABLE = Symbol("untouchable");
/** A path, or a name with a lone surrogate, which is another name on disk. */
const NO_FILE_NAME = /^\.{0,2}$|[/\p{Surrogate}]/u;

export type Random = () => number;

interface Undone {
  readonly file: string;
  /** Where the lost bytes begin. */
  readonly offset?: number;
  readonly isTorn?: boolean;
}

/**
 * Nothing outside of `tree` changes, whatever the pod has recorded. With `tear`, the disk was in the middle of each
 * file's oldest write. Resolves with one entry for each affected file.
 */
export async function rollBack(
  changes: readonly Change[],
  tree: readonly TreeEntry[],
  tear?: Random,
): Promise<FileDamage[]> {
  const files = new FileTable(tree);
  const newestFirst = changes.toReversed();
  const oldestWrites = new Map(newestFirst.filter((each) => each.type === "write").map((each) => [each.file, each]));
  const undoneByFile = new Map<string, Undone[]>();
  for (const change of newestFirst) {
    const undone = await (change.type === "write"
      ? files.undoWrite(change, oldestWrites.get(change.file) === change ? tear : undefined)
      : files.undoName(change));
    if (!undone) continue;
    if (!undoneByFile.has(undone.file)) undoneByFile.set(undone.file, []);
    undoneByFile.get(undone.file)?.push(undone);
  }
  return [...undoneByFile].map(([file, undone]) => damageOf(file, undone));
}

function damageOf(file: string, undone: readonly Undone[]): FileDamage {
  const offsets = undone.flatMap(({ offset }) => offset ?? []);
  const dropped = undone.filter(({ isTorn }) => !isTorn).length;
  const parts = [
    ...(dropped > 0 ? [`${dropped} unsynced ${dropped === 1 ? "change" : "changes"} dropped`] : []),
    ...(dropped < undone.length ? ["a write torn"] : []),
  ];
  const where = offsets.length > 0 && { offset: offsets.reduce((a, b) => Math.min(a, b)) };
  return { file, ...where, change: parts.join(", ") };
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

  /** Undefined if nothing was undone, as for a file that is gone or lies elsewhere. */
  async undoWrite({ file, sizeBytes, offset, bytes, stamp }: WriteRecord, tear?: Random): Promise<Undone | undefined> {
    const [location] = this.#locationsOf(file);
    if (!location) return undefined;
    // Before this creation, the inode belonged to another file.
    if (stamp === undefined) this.#locationsById.delete(file);
    await using handle = await openToChange(location.hostPath);
    const old = Buffer.from(bytes, "base64");
    let tornAt: number | undefined;
    if (tear) {
      const { size } = await handle.stat();
      // A truncation has no middle. It stays, which is how a file that is replaced in place ends up empty.
      if (size === offset && size < sizeBytes) return undefined;
      tornAt = tearOffset(
        { offset, overwrittenBytes: old.length, sizeBeforeBytes: sizeBytes, sizeAfterBytes: size },
        tear,
      );
    }
    const lostFrom = tornAt ?? (old.length > 0 ? offset : sizeBytes);
    const restored = old.subarray(lostFrom - offset);
    if (restored.length > 0) await handle.write(restored, 0, restored.length, lostFrom);
    await handle.truncate(Math.max(sizeBytes, lostFrom));
    return { file: location.name, offset: lostFrom, isTorn: tornAt !== undefined };
  }

  async undoName({ entry, added, from, removed }: NameRecord): Promise<Undone | undefined> {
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
    return { file: location.name };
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
