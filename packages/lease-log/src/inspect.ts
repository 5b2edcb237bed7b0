/** Reads a data folder's cluster id, or a Lease's in-sync set, without opening a replicated log. */
import { join } from "node:path";
import { readRecord, writeOffKey } from "./core/in-sync-record.ts";
import { minInSyncKey } from "./core/min-in-sync.ts";
import { readMeta } from "./driver/meta-file.ts";
import { DEFAULT_ANNOTATION } from "./driver/settings.ts";

/** Which group's data the log in `dir` has; undefined if there is none. Rejects with LeaseLogError `corrupt`. */
export const dataIdIn = async (dir: string): Promise<string | undefined> =>
  (await readMeta(join(dir, "meta.json")))?.dataId;

/** The id of a group's data and its in-sync set, from its Lease's annotations; undefined if they have none. */
export const inSyncOf = (
  annotations: Readonly<Record<string, string>> = {},
  annotation = DEFAULT_ANNOTATION,
): { readonly dataId: string; readonly members: readonly string[] } | undefined =>
  readRecord({ holder: undefined, epoch: 0, annotations }, annotation);

/**
 * A merge patch for a Lease's annotations that gives up the group's data. Members with empty disks found a new group once
 * they are restarted, without waiting for the `absent` ones.
 */
export const annotationsToStartEmpty = (
  absent: readonly string[],
  annotation = DEFAULT_ANNOTATION,
): Record<string, string | null> => ({
  [annotation]: null,
  [writeOffKey(annotation)]: absent.join() || null,
});

/** An annotation of the Lease that raises `minInSync` while the members run. */
export const MIN_IN_SYNC_ANNOTATION = minInSyncKey(DEFAULT_ANNOTATION);
