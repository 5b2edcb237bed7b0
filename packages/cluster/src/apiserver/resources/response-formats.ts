/** The alternative formats of a response: Table for `kubectl get`, and PartialObjectMetadata. */

import type { IncomingMessage } from "node:http";
import type { Page } from "../../machinery/api-registry.ts";
import type { ResourceDescriptor } from "../../machinery/descriptor.ts";
import type { StoredObject } from "../../machinery/types.ts";
import type { ApiCall, ApiContext } from "../context.ts";
import { negotiate } from "../http/negotiate.ts";
import { sendBytes, sendJson } from "../http/respond.ts";
import { printerFor } from "../table/printers.ts";
import { type IncludeObject, partialMetadata, renderTable, type TableOptions } from "../table/render.ts";
import type { ObjectConverter } from "./watch.ts";

export interface ListMetadata {
  readonly resourceVersion: string;
  readonly continue?: string;
  readonly remainingItemCount?: number;
}

export const listMetadataOf = ({ resourceVersion, continueToken, remainingItemCount }: Page): ListMetadata => ({
  resourceVersion,
  ...(continueToken && { continue: continueToken }),
  ...(remainingItemCount && { remainingItemCount }),
});

export interface ResponseFormat {
  one(object: StoredObject): unknown;
  list(items: readonly StoredObject[], metadata: ListMetadata): unknown;
  /** Returns a function that converts the events of one watch. Only the first table has the column definitions. */
  events(): ObjectConverter;
}

/** The form that the Accept header asks for. Undefined for plain objects. */
export function responseFormatOf(
  context: ApiContext,
  { headers }: IncomingMessage,
  query: URLSearchParams,
  resource: ResourceDescriptor,
): ResponseFormat | undefined {
  const format = negotiate(headers.accept);
  if (format === "object") return undefined;
  return format === "table" ? tables(context, query, resource) : partials;
}

/** Sends one object in the form that the request asks for. */
export function sendObject(
  context: ApiContext,
  { request, response, info }: ApiCall,
  resource: ResourceDescriptor,
  code: number,
  object: StoredObject,
): void {
  const format = responseFormatOf(context, request, info.query, resource);
  if (format === undefined) sendBytes(response, code, context.registry.json(object));
  else sendJson(response, code, format.one(object));
}

const partials: ResponseFormat = {
  one: partialMetadata,
  list: (items, metadata) => ({
    kind: "PartialObjectMetadataList",
    apiVersion: "meta.k8s.io/v1",
    metadata,
    items: items.map(partialMetadata),
  }),
  events: () => partialMetadata,
};

function tables(context: ApiContext, query: URLSearchParams, resource: ResourceDescriptor): ResponseFormat {
  const printer = printerFor(context.registry, resource);
  const options = (): TableOptions => ({
    now: context.clock.now(),
    includeObject: (query.get("includeObject") as IncludeObject | null) ?? "Metadata",
    hasHeaders: true,
  });
  const one = (object: StoredObject, hasHeaders = true) =>
    renderTable(printer, [object], { resourceVersion: object.metadata.resourceVersion }, { ...options(), hasHeaders });
  return {
    one,
    list: (items, metadata) => renderTable(printer, items, metadata, options()),
    events() {
      let isFirst = true;
      return (object) => {
        // An object without a name is a bookmark, which becomes an empty table.
        if (object.metadata.name === undefined)
          return renderTable(printer, [], object.metadata, { ...options(), hasHeaders: false });
        const table = one(object, isFirst);
        isFirst = false;
        return table;
      };
    },
  };
}
