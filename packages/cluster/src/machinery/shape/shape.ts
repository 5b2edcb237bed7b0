/**
 * A "shape" says how the lists and maps of a kind merge, in strategic merge patches and server-side apply. Kubernetes
 * defines this with markers on Go types (`patchStrategy`, `listType`, `mapType`). By default, maps merge key by key and
 * lists are replaced as a whole; only exceptions are written down.
 */

export interface Shape {
  /** The map is replaced and owned as a whole. */
  readonly isAtomic?: boolean;
  readonly fields?: Readonly<Record<string, Shape>>;
  /** The shape of all other keys of a map. */
  readonly values?: Shape;
  readonly list?: ListShape;
}

export interface ListShape {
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
  readonly item?: Shape;
}

export const granular: Shape = {};
export const atomic: Shape = { isAtomic: true };
export const setOfValues: Shape = { list: { isSet: true } };

/** A list of maps identified by `keys`. The first key is also the merge key of strategic merge patches. */
export const listBy = (keys: readonly string[], item: Shape = granular): Shape => ({
  list: { keys, mergeKey: keys[0] as string, item },
});

/** A list that server-side apply owns as a whole, and that strategic merge patches merge by `mergeKey`. */
export const mergedBy = (mergeKey: string, item: Shape = granular): Shape => ({ list: { mergeKey, item } });

/** A list whose items server-side apply identifies by `keys`, and that strategic merge patches replace. */
export const ownedBy = (keys: readonly string[], item: Shape = granular): Shape => ({ list: { keys, item } });

export const metadata: Shape = { fields: { finalizers: setOfValues, ownerReferences: listBy(["uid"], atomic) } };

export const conditions = listBy(["type"]);

/** For a status in which only the conditions merge in a special way. */
export const statusWithConditions: Shape = { fields: { conditions } };

/** The shape of one field of a map. */
export const fieldOf = (shape: Shape | undefined, field: string): Shape =>
  shape?.fields?.[field] ?? shape?.values ?? granular;
