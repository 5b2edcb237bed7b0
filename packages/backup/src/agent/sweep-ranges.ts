/**
 * Deletes the ranges of blocks that no backup names. Such a range may also belong to a backup that is under way or was
 * interrupted. So it goes only after a later backup has done without it, and after an hour, in which restores can end.
 */
import { withLostBases } from "../catalogue/coverage.ts";
import { type Access, loadCatalogueAt } from "../catalogue/load.ts";
import type { Catalogue } from "../catalogue/types.ts";
import { parseRangeName, rangesFolder } from "../format/block-range.ts";
import { collect } from "../prefetch.ts";
import { HOUR_MS } from "../units.ts";

const GRACE_MS = HOUR_MS;

export class RangeSweeper {
  /** Since when no backup has named each. A restart forgets this, which only delays. */
  #unnamedSinceMs = new Map<string, number>();

  async sweep(access: Access, catalogue: Catalogue, nowMs: number, isTakingBase: () => boolean): Promise<void> {
    const { destination, signal } = access;
    const folder = rangesFolder(catalogue.root);
    const names = (await collect(destination.list(folder, { signal }))).map(({ key }) => key.slice(folder.length));
    const unnamed = unnamedIn(catalogue, names.filter(parseRangeName));
    this.#unnamedSinceMs = new Map(unnamed.map((name) => [name, this.#unnamedSinceMs.get(name) ?? nowMs]));
    const beforeMs = Math.min(nowMs - GRACE_MS, catalogue.bases.at(-1)?.startedAtMs ?? 0);
    const due = [...this.#unnamedSinceMs].flatMap(([name, sinceMs]) => (sinceMs < beforeMs ? name : []));
    if (due.length === 0 || isTakingBase()) return;
    // After a restore, a new backup may have come back to old ranges.
    const keys = unnamedIn(await loadCatalogueAt(access, catalogue.root), due).map((name) => folder + name);
    if (!isTakingBase()) await destination.delete(keys, signal);
  }
}

function unnamedIn(catalogue: Catalogue, names: readonly string[]): string[] {
  // A manifest of a later format may name any.
  if (catalogue.unreadableBases.some(({ error }) => error.code === "refused")) return [];
  const named = new Set(withLostBases(catalogue).bases.flatMap(({ blocks }) => blocks?.ranges ?? []));
  return names.filter((name) => !named.has(name));
}
