/**
 * The interface of the registry (the cluster's object store) for the API server. Its methods take every option that
 * HTTP requests can have, and kinds that are known only at run time.
 */

import type { ResourceDescriptor } from "./descriptor.ts";
import type { StatusError } from "./errors.ts";
import type { FieldSchema } from "./fields/schema.ts";
import type { ApiObject, Change, DeleteOptions, Registry, StoredObject } from "./types.ts";

export interface PageOptions {
  readonly namespace?: string;
  readonly labelSelector?: string;
  readonly fieldSelector?: string;
  /** 0 means no limit. */
  readonly limit?: number;
  readonly continueToken?: string;
  readonly resourceVersion?: string;
  readonly resourceVersionMatch?: "Exact" | "NotOlderThan";
}

export interface Page {
  readonly items: readonly StoredObject[];
  readonly resourceVersion: string;
  readonly continueToken?: string;
  readonly remainingItemCount?: number;
}

export type PatchType = "json" | "merge" | "strategic" | "apply";

export interface RequestOptions {
  readonly dryRun?: boolean;
  readonly fieldManager?: string;
  readonly fieldValidation?: "Ignore" | "Warn" | "Strict";
  /** The paths of fields that occur twice in the request's text. The object has their last value. */
  readonly duplicates?: readonly string[];
  /** For server-side apply: take over fields that other managers own. */
  readonly force?: boolean;
  readonly subresource?: string;
  /** The user who makes the request, for webhooks and policies. Absent if a part of the cluster itself writes. */
  readonly user?: RequestUser;
}

export interface RequestUser {
  readonly username: string;
  readonly uid?: string;
  readonly groups: readonly string[];
  readonly extra?: Readonly<Record<string, readonly string[]>>;
}

export interface ConnectRequest extends Required<Pick<RequestOptions, "subresource" | "user">> {
  /** The options of the connection, such as PodExecOptions. */
  readonly object: ApiObject;
}

export interface WriteResult {
  readonly object: StoredObject;
  readonly created: boolean;
  /** Texts for Warning headers. */
  readonly warnings: readonly string[];
}

export interface WatchOptions {
  readonly namespace?: string;
  readonly labelSelector?: string;
  readonly fieldSelector?: string;
  /** If undefined or "0", the watch starts with synthetic ADDED events for the present objects. */
  readonly resourceVersion?: string;
  readonly allowBookmarks?: boolean;
  readonly sendInitialEvents?: boolean;
}

export type WatchMessage =
  | { readonly type: Change<ApiObject>["type"]; readonly object: StoredObject }
  | { readonly type: "BOOKMARK"; readonly resourceVersion: string; readonly initialEventsEnd?: boolean }
  /** An object could not be converted. This is the last message. */
  | { readonly type: "ERROR"; readonly error: StatusError };

/** All methods reject with StatusError. */
export interface ApiRegistry extends Registry {
  /** Finds a resource that is served, including custom resources. */
  find(group: string, version: string, plural: string): ResourceDescriptor | undefined;
  descriptors(): readonly ResourceDescriptor[];
  /** The fields of the kind's objects. Undefined if nothing is known about them. */
  fieldsOf(resource: ResourceDescriptor): FieldSchema | undefined;
  /** The object's JSON in UTF-8. It is made once per version and shared, so it must not be changed. */
  json(object: StoredObject): Buffer;
  /** The latest resourceVersion. */
  readonly resourceVersion: string;
  /**
   * The object in the version of `resource`. For custom resources, this and `page` throw ConversionNeededError if a
   * webhook must convert objects first; `whenConverted` waits for that.
   */
  read(resource: ResourceDescriptor, namespace: string, name: string): StoredObject | undefined;
  page(resource: ResourceDescriptor, options: PageOptions): Page;
  /** The caller must not use `body` afterwards. The same holds for `put` and `patch`. */
  post(resource: ResourceDescriptor, namespace: string, body: ApiObject, options: RequestOptions): Promise<WriteResult>;
  put(
    resource: ResourceDescriptor,
    namespace: string,
    name: string,
    body: ApiObject,
    options: RequestOptions,
  ): Promise<WriteResult>;
  /** `body` is the parsed patch: an array for a JSON patch, otherwise an object. */
  patch(
    resource: ResourceDescriptor,
    namespace: string,
    name: string,
    type: PatchType,
    body: unknown,
    options: RequestOptions,
  ): Promise<WriteResult>;
  /** Resolves with the object and whether it is gone. An object with finalizers or a grace period remains for now. */
  remove(
    resource: ResourceDescriptor,
    namespace: string,
    name: string,
    options: DeleteOptions & Pick<RequestOptions, "user">,
  ): Promise<{ readonly object: StoredObject; readonly gone: boolean }>;
  /**
   * Runs admission webhooks and policies for a connection to the object. Undefined if none matches, otherwise a promise
   * that rejects if one denies it.
   */
  connect(
    resource: ResourceDescriptor,
    namespace: string,
    name: string,
    connection: ConnectRequest,
  ): Promise<void> | undefined;
  /**
   * If asked for, first delivers the present objects. Then delivers every change, in order and synchronously with the
   * write. Throws Expired (410) if `resourceVersion` is older than the history that is kept. As in Kubernetes, an
   * object that starts or stops matching the selector is ADDED or DELETED. Returns the stop function.
   */
  watch(resource: ResourceDescriptor, options: WatchOptions, listener: (message: WatchMessage) => void): () => void;
  /** Writes pending changes, then closes the files. */
  close(): Promise<void>;
}
