/** Watches: the present objects or the missed changes, then every new change, filtered by the request's selectors. */

import type { WatchMessage, WatchOptions } from "../api-registry.ts";
import { StatusError } from "../errors.ts";
import type { ResourceInfo } from "../resources/resource-info.ts";
import type { ObjectChange } from "../storage/history.ts";
import type { Storage } from "../storage/storage.ts";
import type { Clock, StoredObject } from "../types.ts";
import { inOrder } from "../versions/unconverted.ts";
import type { VersionConverter } from "../versions/versions.ts";
import { type Filter, filterOf } from "./filter.ts";
import { checkNotFuture, parseVersion } from "./version.ts";

type Listener = (message: WatchMessage) => void;

const BOOKMARK_INTERVAL_MS = 60_000;

interface WatchSources {
  readonly storage: Storage;
  readonly clock: Clock;
  readonly versions: VersionConverter;
}

/** Starts a watch; returns its stop function. */
export function startWatch(
  { storage, clock, versions }: WatchSources,
  resource: ResourceInfo,
  options: WatchOptions,
  listener: Listener,
): () => void {
  const filter = filterOf(resource, options);
  // Custom resources may have to be converted first. All others are delivered at once.
  const enqueue = inOrder((error) => listener({ type: "ERROR", error: asStatus(error) }));
  const deliver = (change: ObjectChange) =>
    enqueue(() => {
      const converted = resource.isCustom ? convertedChange(versions, resource, change) : change;
      const message = filter ? filteredChange(converted, filter) : converted;
      if (message) listener({ type: message.type, object: message.object });
    });
  const backlog = missedChanges(storage, resource, options);
  if (backlog) backlog.forEach(deliver);
  else {
    const objects = storage.collection(resource.key).list(options.namespace);
    const version = storage.version;
    enqueue(() => sendInitialEvents(versions.allInVersion(resource, objects), version, options, filter, listener));
  }
  const unlisten = storage.listen(resource.key, deliver);
  const bookmark = () => {
    const resourceVersion = String(storage.version); // the changes that follow may have to wait for a conversion
    enqueue(() => listener({ type: "BOOKMARK", resourceVersion }));
  };
  const stopBookmarks = options.allowBookmarks ? scheduleBookmarks(clock, bookmark) : () => {};
  return () => {
    unlisten();
    stopBookmarks();
  };
}

const asStatus = (error: Error): StatusError =>
  error instanceof StatusError ? error : new StatusError("InternalError", error.message, undefined, { cause: error });

const convertedChange = (
  versions: VersionConverter,
  resource: ResourceInfo,
  { object, previous, ...rest }: ObjectChange,
): ObjectChange => ({
  ...rest,
  object: versions.inVersion(resource, object),
  ...(previous && { previous: versions.inVersion(resource, previous) }),
});

/** Undefined if the watch begins with the present objects. */
function missedChanges(
  storage: Storage,
  resource: ResourceInfo,
  options: WatchOptions,
): readonly ObjectChange[] | undefined {
  const { resourceVersion, sendInitialEvents } = options;
  if (!resourceVersion || resourceVersion === "0") return sendInitialEvents === false ? [] : undefined;
  const version = parseVersion(resourceVersion);
  checkNotFuture(version, storage.version);
  if (sendInitialEvents) return undefined;
  const history = storage.history(resource.key);
  const changes = history.since(version);
  if (!changes) throw new StatusError("Expired", `too old resource version: ${version} (${history.oldestVersion})`);
  return changes;
}

function sendInitialEvents(
  objects: readonly StoredObject[],
  version: number,
  options: WatchOptions,
  filter: Filter | undefined,
  listener: Listener,
): void {
  for (const object of objects) if (!filter || filter(object)) listener({ type: "ADDED", object });
  if (options.sendInitialEvents && options.allowBookmarks)
    listener({ type: "BOOKMARK", resourceVersion: String(version), initialEventsEnd: true });
}

/** The change as a selector sees it: an object that starts to match is ADDED, one that stops is DELETED. */
function filteredChange(change: ObjectChange, filter: Filter): Pick<ObjectChange, "type" | "object"> | undefined {
  const { type, object, previous } = change;
  const isMatch = type !== "DELETED" && filter(object);
  const wasMatch = previous !== undefined && filter(previous);
  if (isMatch) return { type: wasMatch ? "MODIFIED" : "ADDED", object };
  if (!wasMatch) return undefined;
  if (type === "DELETED") return { type, object };
  const { resourceVersion } = object.metadata;
  return { type: "DELETED", object: { ...previous, metadata: { ...previous.metadata, resourceVersion } } };
}

/** From time to time, a watcher without changes is told the current version, so that it can resume from there. */
function scheduleBookmarks(clock: Clock, bookmark: () => void): () => void {
  let cancel = () => {};
  const schedule = () => {
    cancel = clock.after(BOOKMARK_INTERVAL_MS, () => {
      schedule();
      bookmark();
    });
  };
  schedule();
  return () => cancel();
}
