/** No other object refers to the catalogue's newest ones. Their loss shows only by the data that they have left behind. */

import { formatTime } from "@coracle/base";
import type { RecoveryTarget } from "../catalogue/choose.ts";
import { type Access, isAbsent, listSegments } from "../catalogue/load.ts";
import type { Plan } from "../catalogue/plan.ts";
import { contains } from "../catalogue/ranges.ts";
import { BackupError } from "../errors.ts";
import { manifestKey, parseBaseName, parseSpan, spanId, spanKey } from "../format/names.ts";

/** A lost manifest looks like an unfinished backup. Either way, the operator may have expected that backup. */
export async function findUnlistedBases(
  { catalogue, timeMs }: Plan,
  options: Access & RecoveryTarget,
): Promise<string[]> {
  const missed = { fromMs: timeMs + 1, toMs: options.toTimeMs ?? Infinity };
  const names = await options.destination.folders(`${catalogue.root}bases/`, options.signal);
  return names
    .flatMap((name) => parseBaseName(name) ?? [])
    .filter((base) => contains(missed, base.startedAtMs) && !catalogue.bases.some(({ id }) => id === base.id))
    .slice(-1)
    .map((base) => `A later backup is unfinished, or its manifest ${manifestKey(catalogue.root, base)} is missing.`);
}

/** Rejects with `missing` if the log goes on after the plan's moment, in a span that the catalogue has lost. */
export async function checkNoUnlistedLog({ catalogue, timeMs }: Plan, options: Access & RecoveryTarget): Promise<void> {
  const { root, branches } = catalogue;
  const listed = new Set(branches.flatMap(({ spans }) => spans.map(spanId)));
  for (const name of await options.destination.folders(`${root}log/`, options.signal)) {
    const span = parseSpan(name);
    if (!span || listed.has(spanId(span)) || span.shard !== (options.shard ?? span.shard)) continue;
    const key = spanKey(root, span);
    const last = (await isAbsent(options, key)) && (await listSegments(options, root, span)).at(-1);
    if (!last || last.untilMs <= timeMs) continue;
    throw new BackupError(
      "missing",
      `The object ${key} is missing, so the log up to ${formatTime(last.untilMs)} is not in the catalogue. ` +
        `Create it again, empty, or give --to-time ${formatTime(timeMs)}.`,
    );
  }
}
