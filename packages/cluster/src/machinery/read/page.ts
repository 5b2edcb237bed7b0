/** Lists objects, whole or in pages. All pages show the same version: the history is used to undo later changes. */

import type { Page, PageOptions } from "../api-registry.ts";
import { StatusError } from "../errors.ts";
import { badRequest } from "../resources/errors.ts";
import type { ResourceInfo } from "../resources/resource-info.ts";
import { keyOf } from "../storage/history.ts";
import type { Storage } from "../storage/storage.ts";
import type { StoredObject } from "../types.ts";
import type { VersionConverter } from "../versions/versions.ts";
import { filterOf } from "./filter.ts";
import { checkNotFuture, parseVersion } from "./version.ts";

type Items = readonly StoredObject[];

export function readPage(
  storage: Storage,
  versions: VersionConverter,
  resource: ResourceInfo,
  options: PageOptions,
): Page {
  const start = options.continueToken ? decodeContinue(options.continueToken) : undefined;
  const version = start?.version ?? wantedVersion(storage, options);
  const filter = filterOf(resource, options);
  const items = versions.allInVersion(
    resource,
    itemsAt(storage, resource, options.namespace ?? "", version, start !== undefined),
  );
  const selected = filter && (options.labelSelector || options.fieldSelector) ? items.filter(filter) : items;
  return paginate(selected, version, start?.after, options);
}

/** Checks the requested version. The list shows the current version, unless the request asks for an exact one. */
function wantedVersion(storage: Storage, { resourceVersion, resourceVersionMatch }: PageOptions): number {
  if (resourceVersionMatch && !resourceVersion)
    throw badRequest(
      "resourceVersionMatch: Forbidden: resourceVersionMatch is forbidden unless resourceVersion is provided",
    );
  if (!resourceVersion || resourceVersion === "0") return storage.version;
  const version = parseVersion(resourceVersion);
  checkNotFuture(version, storage.version);
  return resourceVersionMatch === "Exact" ? version : storage.version;
}

function itemsAt(
  storage: Storage,
  resource: ResourceInfo,
  namespace: string,
  version: number,
  isContinued: boolean,
): Items {
  const current = storage.collection(resource.key).list(namespace);
  if (version === storage.version) return current;
  const rewound = storage.history(resource.key).rewind(storage.collection(resource.key).list(), version);
  if (!rewound) throw expired(isContinued);
  return [...rewound.entries()]
    .filter(([, item]) => namespace === "" || item.metadata.namespace === namespace)
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([, item]) => item);
}

const expired = (isContinued: boolean) =>
  new StatusError(
    "Expired",
    isContinued
      ? "The provided continue parameter is too old to display a consistent list result. You must start a new list without the continue parameter."
      : "The resourceVersion for the provided list is too old.",
  );

function paginate(
  items: Items,
  version: number,
  after: string | undefined,
  { limit = 0, labelSelector, fieldSelector }: PageOptions,
): Page {
  const rest = after === undefined ? items : items.slice(firstAfter(items, after));
  const resourceVersion = String(version);
  if (limit <= 0 || rest.length <= limit) return { items: rest, resourceVersion };
  const page = rest.slice(0, limit);
  const continueToken = encodeContinue({ version, after: keyOf(page.at(-1)!) });
  const isCounted = !labelSelector && !fieldSelector;
  return { items: page, resourceVersion, continueToken, ...(isCounted && { remainingItemCount: rest.length - limit }) };
}

function firstAfter(items: Items, key: string): number {
  const index = items.findIndex((item) => keyOf(item) > key);
  return index < 0 ? items.length : index;
}

/** The token for the next page of a list: the version that the list shows, and the last key that was returned. */
interface Continuation {
  readonly version: number;
  /** The last key returned, as `namespace/name`. The next page begins after it. */
  readonly after: string;
}

const encodeContinue = ({ version, after }: Continuation): string =>
  Buffer.from(JSON.stringify({ v: "meta.k8s.io/v1", rv: version, start: after })).toString("base64url");

/** Throws BadRequest if `encodeContinue` did not make the token. */
function decodeContinue(token: string): Continuation {
  try {
    const { rv, start } = JSON.parse(Buffer.from(token, "base64url").toString());
    if (Number.isSafeInteger(rv) && typeof start === "string") return { version: rv, after: start };
  } catch {
    // The token is invalid; refuse it below.
  }
  throw badRequest("continue key is not valid");
}
