/** What `promote` does to a store that is no standby: it opens one that a standby has closed, by claiming its place back. */
import { SOURCE_TIMEOUT_MS } from "../agent/context.ts";
import { type Runtime, within } from "../agent/runtime.ts";
import { promotionOf } from "../catalogue/lineage.ts";
import { loadCatalogues } from "../catalogue/load.ts";
import type { Destination } from "../destination/types.ts";
import { BackupError } from "../errors.ts";
import { diskIdOf } from "../format/names.ts";
import { formatLocation, isElsewhere, type Location } from "../location.ts";
import type { BackupSource } from "../source.ts";
import { afterAll, hasTakenEffect, lineStatusOf } from "../succession/decide.ts";
import { PromotionRecords } from "../succession/records.ts";
import type { PromoteResult } from "./status.ts";

export interface ReopenContext {
  readonly system: string;
  /** The store's own archive. */
  readonly destination: Destination;
  readonly source: Pick<BackupSource, "describe" | "setClosed">;
  readonly location: Location;
  readonly runtime: Runtime;
  readonly signal: AbortSignal;
}

export async function reopen(
  context: ReopenContext,
  { isDryRun, isForced }: { readonly isDryRun: boolean; readonly isForced: boolean },
): Promise<PromoteResult> {
  const { system, source, location, runtime } = context;
  const ask = <T>(call: (signal: AbortSignal) => Promise<T>) => within(context, 3 * SOURCE_TIMEOUT_MS, call);
  const records = new PromotionRecords(context, system);
  const [{ store: diskId }, catalogues] = [
    await ask((signal) => source.describe(signal)),
    await loadCatalogues(context, system),
  ];
  const [own] = catalogues
    .filter(({ store, owners }) => diskIdOf(store) === diskId && !isElsewhere(owners.at(-1)?.location, location))
    .sort((a, b) => (b.owners.at(-1)?.atMs ?? 0) - (a.owners.at(-1)?.atMs ?? 0));
  const [store, promotions] = [own?.store ?? diskId, await records.load()];
  const { line, lastClaim, isReplaced } = lineStatusOf(catalogues, promotions.claim, store);
  const { promotion: kind = null, store: parent = null } = (own && promotionOf(own)) ?? {};
  const result = { kind, store, parent, completeAtMs: null, maxLossMs: null, warnings: [] };
  if (!isReplaced || !lastClaim) {
    // Its agent may be down, or the claim that closed it may have been deleted.
    if (!isDryRun && (lastClaim || isForced)) await ask(async (signal) => source.setClosed?.(undefined, signal));
    if (!lastClaim && !kind && !isForced)
      throw new BackupError("refused", `Store ${store} is no standby, and none has closed it.`);
    const text = `No other store has taken the place of ${store}${kind ? ", which is promoted already" : ""}. Nothing is left to do.`;
    return { ...result, text, outcome: isDryRun ? "dry-run" : "repeated" };
  }
  const other = `${lastClaim.store} in ${formatLocation(lastClaim.location)}`;
  const hasServed = hasTakenEffect(promotions, lastClaim);
  if (hasServed && !isForced)
    throw new BackupError(
      "refused",
      `Store ${other} has taken this one's place, and has the newer writes. To move back, make this one its standby with coracle up ${system} --standby-of URL. ` +
        "--force opens this store without those writes, and closes that one. Nothing was changed.",
    );
  const effect = hasServed
    ? `Store ${other} closes itself, and its writes are not here.`
    : `The promotion of ${other} is called off.`;
  const warnings = hasServed ? [effect] : [];
  if (isDryRun)
    return { ...result, warnings, outcome: "dry-run", text: `Store ${store} would be opened again. ${effect}` };
  const name = { atMs: afterAll(promotions.claim, runtime.wallMs()), id: runtime.newId() };
  await records.write({ kind: "claim", record: { ...name, store, location, line } });
  await ask(async (signal) => source.setClosed?.(undefined, signal));
  return { ...result, warnings, outcome: "reopened", text: `Store ${store} is open again. ${effect}` };
}
