/**
 * Moves old headers of the active branch from memory to the `HeaderArchive`, and back before a deep reorg. Each step
 * writes first and changes memory then, so a failed write changes neither. Call it in the chain's queue of changes.
 */
import type { DiskWatch } from "./disk-watch.ts";
import { type ChainStore, sideHeaderRow } from "./store/chain-store.ts";
import { archivedCountRow, archivedRows } from "./store/header-archive.ts";
import type { Entry } from "./tree/entry.ts";
import type { HeaderTree } from "./tree/tree.ts";

const DISK_BYTES_PER_HEADER = 256;

export interface ArchiverDependencies {
  readonly tree: HeaderTree;
  readonly store: ChainStore;
  readonly disk: Pick<DiskWatch, "hasRoom">;
  /** At least this many headers below the tip stay in memory, and as many are moved at once. */
  readonly recentHeaders: number;
}

export class HeaderArchiver {
  readonly #deps: ArchiverDependencies;

  constructor(deps: ArchiverDependencies) {
    this.#deps = deps;
  }

  /** Does nothing while blocks before a snapshot are missing, since their entries will change. */
  async archiveOld(): Promise<void> {
    const { tree, disk, recentHeaders } = this.#deps;
    if (tree.assumed || tree.tip.isInvalid) return;
    while (tree.tip.height - tree.archivedCount >= 2 * recentHeaders) {
      if (!(await disk.hasRoom(recentHeaders * DISK_BYTES_PER_HEADER))) return;
      await this.#archive(tree.archivedCount, tree.archivedCount + recentHeaders);
    }
  }

  /** Brings the headers from this height on back into memory, so that their blocks can be disconnected. */
  async restoreFrom(height: number): Promise<void> {
    const { tree, store, recentHeaders } = this.#deps;
    while (tree.archivedCount > height) {
      const count = Math.max(height, tree.archivedCount - recentHeaders);
      await store.database.write([archivedCountRow(count)], { durable: false });
      tree.restoreFrom(count);
    }
  }

  async #archive(from: number, count: number): Promise<void> {
    const { tree, store } = this.#deps;
    const rows = [archivedCountRow(count)];
    for await (const header of store.headerIds(from, count)) {
      const active = tree.at(header.height) as Entry;
      rows.push(...(active.hash.equals(header.hash) ? archivedRows(active) : [sideHeaderRow(header)]));
    }
    await store.database.write(rows, { durable: false });
    tree.archiveBelow(count);
  }
}
