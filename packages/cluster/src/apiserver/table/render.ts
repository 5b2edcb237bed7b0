/** Tables (`meta.k8s.io/v1`): the output of `kubectl get`, which the server computes. */

import type { Printer } from "../../machinery/print/columns.ts";
import type { ApiObject, StoredObject } from "../../machinery/types.ts";

export type IncludeObject = "None" | "Metadata" | "Object";

export interface TableOptions {
  readonly now: number;
  readonly includeObject: IncludeObject;
  readonly hasHeaders: boolean;
}

/** Only the metadata of an object, as a kind of its own. */
export const partialMetadata = ({ metadata }: ApiObject) => ({
  kind: "PartialObjectMetadata",
  apiVersion: "meta.k8s.io/v1",
  metadata,
});

export function renderTable(
  printer: Printer,
  objects: readonly StoredObject[],
  metadata: object,
  { now, includeObject, hasHeaders }: TableOptions,
) {
  const rows = printer.order ? [...objects].sort(printer.order) : objects;
  return {
    kind: "Table",
    apiVersion: "meta.k8s.io/v1",
    metadata,
    columnDefinitions: hasHeaders ? printer.columns : null,
    rows: rows.map((object) => ({ cells: printer.cells(object, now), object: embedded(object, includeObject) })),
  };
}

function embedded(object: StoredObject, includeObject: IncludeObject): unknown {
  if (includeObject === "Object") return object;
  return includeObject === "None" ? null : partialMetadata(object);
}
