/** Turns Kubernetes events into lines of the dashboard's feed. Pure. */
import type { Event } from "kubernetes-types/core/v1.js";
import type { Workload } from "./groups.ts";
import type { FeedLine } from "./protocol.ts";

export function eventLine({ involvedObject, reason, message, type, count, ...event }: Event): Omit<FeedLine, "id"> {
  const times = count !== undefined && count > 1 ? ` (${count} times)` : "";
  return {
    at: timeOf(event),
    from: involvedObject?.name ?? "",
    text: `${reason ?? "Event"}: ${message ?? ""}${times}`,
    kind: type === "Warning" ? "warning" : "event",
  };
}

type Times = Pick<Event, "lastTimestamp" | "eventTime" | "metadata" | "series">;

export const timeOf = ({ series, lastTimestamp, eventTime, metadata }: Times): string =>
  String(series?.lastObservedTime ?? lastTimestamp ?? eventTime ?? metadata?.creationTimestamp ?? "");

/** What controllers append: an ordinal, or hashes without vowels. So `kvstore-2-0` is no pod of `kvstore`. */
const GENERATED_SUFFIX = /^(-\d+|(-[^aeiou-]{5,10}){0,2})$/;

/** Whether an event is about one of the pods or workloads. Pods that have gone count as well: their events explain why. */
export const isAbout = (
  { involvedObject: { namespace, name = "" } = {} }: Event,
  pods: readonly { readonly name: string; readonly namespace: string }[],
  workloads: readonly Workload[],
): boolean =>
  pods.some((pod) => pod.namespace === namespace && pod.name === name) ||
  workloads.some(
    (each) =>
      each.namespace === namespace && name.startsWith(each.name) && GENERATED_SUFFIX.test(name.slice(each.name.length)),
  );
