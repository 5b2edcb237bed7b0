/** The public types of the Kubernetes client. */
import type { ObjectMeta } from "kubernetes-types/meta/v1.js";

/** The fields that every Kubernetes object has. */
export interface KubeObject {
  readonly apiVersion?: string;
  readonly kind?: string;
  readonly metadata?: ObjectMeta;
}

/** A kind of object, as it appears in the API's paths. `T` is the object's type. */
export interface Resource<T extends KubeObject = KubeObject> {
  /** Empty for the core group. */
  readonly group: string;
  readonly version: string;
  readonly plural: string;
  readonly namespaced: boolean;
  /** Only for the type `T`; never set. */
  readonly object?: T;
}

export interface KubeList<T> {
  readonly items: readonly T[];
  readonly resourceVersion: string;
  /** Token of the next page; undefined on the last one. */
  readonly continue: string | undefined;
}

export interface CallOptions {
  /** Default: the client's namespace. Ignored for kinds without a namespace. */
  readonly namespace?: string;
  readonly signal?: AbortSignal;
  /** Deadline of the whole call, including the answer. Default 10 000. */
  readonly timeoutMs?: number;
}

export interface WriteOptions extends CallOptions {
  readonly fieldManager?: string;
  readonly dryRun?: boolean;
  /** A subresource such as `status` or `scale`: only that part of the object is written. */
  readonly subresource?: string;
}

export type PatchType = "merge" | "json" | "strategic" | "apply";

export interface PatchOptions extends WriteOptions {
  /** Default merge. */
  readonly type?: PatchType;
  /** Only for `apply`: take over fields that others own. */
  readonly force?: boolean;
}

export interface DeleteOptions extends CallOptions {
  readonly gracePeriodSeconds?: number;
  readonly propagation?: "Background" | "Foreground" | "Orphan";
  readonly preconditions?: { readonly uid?: string; readonly resourceVersion?: string };
}

export interface Selection {
  /** Default: the client's namespace; "*" means all of them. */
  readonly namespace?: string;
  readonly labelSelector?: string;
  readonly fieldSelector?: string;
}

export interface ListOptions extends CallOptions, Selection {
  /** Objects per page. Default 500. */
  readonly pageSize?: number;
}

export interface LogOptions extends CallOptions {
  readonly container?: string;
  readonly follow?: boolean;
  readonly previous?: boolean;
  readonly tailLines?: number;
  readonly sinceSeconds?: number;
  readonly timestamps?: boolean;
}

export interface RawRequest extends Omit<CallOptions, "namespace"> {
  readonly method: string;
  /** Path and query exactly as they are sent. */
  readonly path: string;
  readonly headers?: Readonly<Record<string, string>>;
  /** Sent as JSON, unless it is a string or bytes. */
  readonly body?: unknown;
}

/**
 * An event of a watch. `replaced` holds the whole collection, and comes first and after every relist: discard your
 * cached objects. The others follow it in order.
 */
export type WatchEvent<T> =
  | { readonly type: "replaced"; readonly objects: readonly T[] }
  | { readonly type: "added" | "modified" | "deleted"; readonly object: T };

export interface WatchOptions extends Selection {
  /** Ends the watch. */
  readonly signal?: AbortSignal;
  /** The server is asked to end each request after about this long. Default 300. */
  readonly timeoutSeconds?: number;
  /** After a longer silence, the watch lists again. Bookmarks come about once a minute. Default 90 000. */
  readonly idleMs?: number;
  /** Called for every interruption, so that it can be logged. */
  readonly onInterrupt?: (error: Error, retryInMs: number) => void;
}

/** Continues until it is stopped. Failures are retried with back-off, never thrown. Only one consumer may read it. */
export interface KubeWatch<T> extends AsyncIterable<WatchEvent<T>> {
  /**
   * Milliseconds since the server was last heard (an event, bookmark or list); Infinity if never. Export it as a
   * metric, and use it in a readiness check.
   */
  silentMs(): number;
  stop(): void;
}

/** Every call rejects with `KubeError`. */
export interface KubeClient {
  /** Namespace to use if a call does not name one. */
  readonly namespace: string;
  get<T extends KubeObject>(resource: Resource<T>, name: string, options?: CallOptions): Promise<T>;
  /** Lists all pages within one deadline. If a page token expires, the list starts over. */
  list<T extends KubeObject>(resource: Resource<T>, options?: ListOptions): Promise<KubeList<T>>;
  /** Lists page by page. */
  pages<T extends KubeObject>(resource: Resource<T>, options?: ListOptions): AsyncIterable<KubeList<T>>;
  create<T extends KubeObject>(resource: Resource<T>, object: T, options?: WriteOptions): Promise<T>;
  /**
   * Replaces an object with PUT. With `metadata.resourceVersion` this is a compare-and-swap: it rejects with `conflict`
   * if the object has changed.
   */
  replace<T extends KubeObject>(resource: Resource<T>, object: T, options?: WriteOptions): Promise<T>;
  patch<T extends KubeObject>(resource: Resource<T>, name: string, patch: unknown, options?: PatchOptions): Promise<T>;
  delete<T extends KubeObject>(resource: Resource<T>, name: string, options?: DeleteOptions): Promise<void>;
  /** Requests any path. Resolves with the parsed JSON, with the text if it is not JSON, or with undefined if empty. */
  raw<T = unknown>(request: RawRequest): Promise<T>;
  /** Streams the container's log. With `follow`, the deadline only covers the start of the answer. */
  logs(pod: string, options?: LogOptions): Promise<AsyncIterable<Uint8Array>>;
  watch<T extends KubeObject>(resource: Resource<T>, options?: WatchOptions): KubeWatch<T>;
  /** Closes all connections; calls under way reject. Idempotent. */
  close(): void;
}
