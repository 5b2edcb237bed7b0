/**
 * A merge schema says how the lists and maps of a kind merge, in strategic merge patches and server-side apply. Kubernetes
 * defines this with markers on Go types (`patchStrategy`, `listType`, `mapType`). By default, maps merge key by key and
 * lists are replaced as a whole; only exceptions are written down.
 */

export interface MergeSchema {
  /** The map is replaced and owned as a whole. */
  readonly isAtomic?: boolean;
  readonly fields?: Readonly<Record<string, MergeSchema>>;
  /** The schema of all other keys of a map. */
  readonly values?: MergeSchema;
  readonly list?: ListMergeSchema;
}

export interface ListMergeSchema {
  /** The fields that identify items in server-side apply. Absent for lists that are owned as a whole. */
  readonly keys?: readonly string[];
  /**
   * The values of keys that an item may omit; an item that omits another key is refused. Absent for built-in kinds,
   * whose validation names a missing key.
   */
  readonly keyDefaults?: Readonly<Record<string, unknown>>;
  /** The list has distinct values. */
  readonly isSet?: boolean;
  /** The field that identifies items in a strategic merge patch. Absent if the patch replaces the list. */
  readonly mergeKey?: string;
  readonly item?: MergeSchema;
}

export const granular: MergeSchema = {};
export const atomic: MergeSchema = { isAtomic: true };
export const setOfValues: MergeSchema = { list: { isSet: true } };

/** A list of maps identified by `keys`. The first key is also the merge key of strategic merge patches. */
export const listBy = (keys: readonly string[], item: MergeSchema = granular): MergeSchema => ({
  list: { keys, mergeKey: keys[0] as string, item },
});

/** A list that server-side apply owns as a whole, and that strategic merge patches merge by `mergeKey`. */
export const patchMergeKey = (mergeKey: string, item: MergeSchema = granular): MergeSchema => ({
  list: { mergeKey, item },
});

/** A list whose items server-side apply identifies by `keys`, and that strategic merge patches replace. */
export const listMapKeys = (keys: readonly string[], item: MergeSchema = granular): MergeSchema => ({
  list: { keys, item },
});

export const metadata: MergeSchema = { fields: { finalizers: setOfValues, ownerReferences: listBy(["uid"], atomic) } };

export const conditions = listBy(["type"]);

/** For a status in which only the conditions merge in a special way. */
export const statusWithConditions: MergeSchema = { fields: { conditions } };

export const fieldOf = (schema: MergeSchema | undefined, field: string): MergeSchema =>
  schema?.fields?.[field] ?? schema?.values ?? granular;
