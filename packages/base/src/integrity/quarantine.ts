/**
 * Remembers across restarts that a data folder is damaged, and sets its files aside for a repair.
 *
 *     no damage --markDamaged--> damaged --approve--> approved --setAside--> copying --finish--> no damage
 *
 * Files are only moved after `approve`, which a member calls once it knows of an intact copy. So the last copy stays
 * where it is. A crash in the middle of `setAside` leaves the phase `approved`, and the next start completes the move.
 *
 * @format all systems: `integrity.json` and `quarantine/`
 * The file records known damage, the phase of its repair, and the number of repairs. `quarantine/N` contains the files
 * that a repair replaced.
 * @since 0.2.0: older releases ignore both, and serve the damaged data.
 */
import { mkdir, readdir, readFile, rename, rm } from "node:fs/promises";
import { dirname, join } from "node:path";
import { createSerialQueue } from "../async.ts";
import { codeOf, type Damage, damageIn } from "../errors.ts";
import { replaceFile, syncPath } from "../files.ts";
import { checkedJson, parseCheckedJson } from "./checked-json.ts";

const FILE = "integrity.json";
const FOLDER = "quarantine";

export interface Repair extends Damage {
  /** RFC 3339. */
  readonly finishedAt: string;
}

interface Stored {
  readonly phase?: "damaged" | "approved" | "copying" | undefined;
  readonly damage?: Damage | undefined;
  /** The number of the folder that the files of this repair go to. */
  readonly folder?: number | undefined;
  readonly repairs?: number;
  readonly lastRepair?: Repair;
}

/** Use one for each folder, and change it only while you hold the folder's lock. */
export class Quarantine {
  readonly #dir: string;
  readonly #serially = createSerialQueue();
  #stored: Stored;

  private constructor(dir: string, stored: Stored) {
    this.#dir = dir;
    this.#stored = stored;
  }

  /** Writes nothing. A record that is itself damaged counts as absent: the checks find real damage again. */
  static async open(dir: string): Promise<Quarantine> {
    const path = join(dir, FILE);
    try {
      return new Quarantine(dir, parseCheckedJson(await readFile(path, "utf8"), path));
    } catch (error) {
      if (codeOf(error) === "ENOENT" || damageIn(error)) return new Quarantine(dir, {});
      throw error;
    }
  }

  get phase(): Stored["phase"] {
    return this.#stored.phase;
  }

  get damage(): Damage | undefined {
    return this.#stored.damage;
  }

  get repairs(): number {
    return this.#stored.repairs ?? 0;
  }

  get lastRepair(): Repair | undefined {
    return this.#stored.lastRepair;
  }

  /** Takes effect at once, also if the disk then refuses the record. The first damage is kept, except in a new copy. */
  async markDamaged({ file, problem }: Damage): Promise<void> {
    if (this.phase === "damaged" || this.phase === "approved") return;
    await this.#save({ phase: "damaged", damage: { file, problem } });
  }

  /** Records that an intact copy exists elsewhere. */
  async approve(): Promise<void> {
    if (this.phase === "damaged") await this.#save({ phase: "approved", folder: undefined });
  }

  /**
   * If the repair is approved, moves these files and folders, named relative to the data folder, to `quarantine/N`.
   * Call it at every start, before they are opened. Resolves with that folder, or with undefined if nothing was to do.
   */
  async setAside(names: readonly string[]): Promise<string | undefined> {
    if (this.phase !== "approved") return undefined;
    if (this.#stored.folder === undefined)
      await this.#save({ folder: Math.max(0, ...(await this.#folderNumbers())) + 1 });
    const folder = join(this.#dir, FOLDER, String(this.#stored.folder));
    for (const name of names) await move(join(this.#dir, name), join(folder, name));
    await this.#save({ phase: "copying" });
    return folder;
  }

  /** Counts the repair. Only the newest files in quarantine are kept, so that a bad disk does not fill itself. */
  async finish(): Promise<void> {
    if (!this.damage) return;
    const lastRepair = { ...this.damage, finishedAt: new Date().toISOString() };
    await this.#save({ phase: undefined, damage: undefined, repairs: this.repairs + 1, lastRepair });
    for (const number of (await this.#folderNumbers()).slice(0, -1))
      await rm(join(this.#dir, FOLDER, String(number)), { recursive: true, force: true });
  }

  /** Forgets the damage without a repair: an operator has restored the files, or accepts them as they are. */
  async clear(): Promise<void> {
    if (this.phase) await this.#save({ phase: undefined, damage: undefined });
  }

  /** Deletes the files in quarantine. For a disk that has no room for them beside the copy of an intact member. */
  discard(): Promise<void> {
    return rm(join(this.#dir, FOLDER), { recursive: true, force: true });
  }

  async #folderNumbers(): Promise<number[]> {
    const names = await readdir(join(this.#dir, FOLDER)).catch(() => []);
    return names
      .map(Number)
      .filter(Number.isInteger)
      .sort((a, b) => a - b);
  }

  #save(change: Stored): Promise<void> {
    this.#stored = { ...this.#stored, ...change };
    return this.#serially(() => replaceFile(join(this.#dir, FILE), checkedJson(this.#stored)));
  }
}

async function move(from: string, to: string): Promise<void> {
  await mkdir(dirname(to), { recursive: true, mode: 0o700 });
  try {
    await rename(from, to);
  } catch (error) {
    if (codeOf(error) === "ENOENT") return;
    throw error;
  }
  await syncPath(dirname(to));
  await syncPath(dirname(from));
}
