/** The Kubernetes kind Event: its merge rules and columns in `kubectl get`. */
import type { Event } from "kubernetes-types/core/v1.js";
import { atomic } from "../merge-schema/merge-schema.ts";
import { column, printer, wide } from "../print/columns.ts";
import { since } from "../print/duration.ts";
import type { Kind } from "../resources/kind.ts";

export const event: Kind = {
  apiVersion: "v1",
  kind: "Event",
  plural: "events",
  scope: "Namespaced",
  shortNames: ["ev"],
  selectableFields: [
    "involvedObject.kind",
    "involvedObject.namespace",
    "involvedObject.name",
    "involvedObject.uid",
    "involvedObject.apiVersion",
    "involvedObject.resourceVersion",
    "involvedObject.fieldPath",
    "reason",
    "reportingComponent",
    "source",
    "type",
  ],
  fieldReaders: { source: ({ source, reportingComponent }) => source?.component || reportingComponent || "" },
  isCreatedByPut: true,
  mergeSchema: { involvedObject: atomic },
  printer: printer<Event>(
    column("Last Seen", lastSeen),
    column("Type", ({ type }) => type ?? ""),
    column("Reason", ({ reason }) => reason ?? ""),
    column("Object", targetOf),
    wide("Subobject", ({ involvedObject }) => involvedObject.fieldPath ?? ""),
    wide("Source", sourceOf),
    column("Message", ({ message }) => message?.trim() ?? ""),
    wide("First Seen", firstSeen),
    wide("Count", ({ series, count: seen }) => series?.count ?? (seen || 1)),
    wide("Name", ({ metadata }) => metadata.name ?? ""),
  ),
};

function firstSeen({ firstTimestamp, eventTime }: Event, now: number): string {
  return since(firstTimestamp || eventTime, now);
}

function lastSeen(object: Event, now: number): string {
  if (object.series?.lastObservedTime) return since(object.series.lastObservedTime, now);
  return object.lastTimestamp ? since(object.lastTimestamp, now) : firstSeen(object, now);
}

function targetOf({ involvedObject: { kind = "", name } }: Event): string {
  return name ? `${kind.toLowerCase()}/${name}` : kind.toLowerCase();
}

function sourceOf({ source, reportingComponent, reportingInstance }: Event): string {
  const component = source?.component || reportingComponent || "";
  const host = source?.host || reportingInstance || "";
  return host === "" ? component : `${component}, ${host}`;
}
