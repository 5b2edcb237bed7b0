/**
 * Writes events as Kubernetes' client recorder does: they are named after their object, repeated events are counted,
 * and bursts are rate-limited.
 */
import type { Event, ObjectReference } from "kubernetes-types/core/v1.js";
import { LruMap } from "./lru-map.ts";
import { timestamp } from "./time.ts";
import type { Clock, Registry, Stored } from "./types.ts";

export type EventType = "Normal" | "Warning";

/**
 * Records that something happened to an object. Returns at once and never fails: an event that can't be written is
 * dropped. `host` is the node, for events of the kubelet.
 */
export type EventRecorder = (
  about: ObjectReference | Stored<object>,
  type: EventType,
  reason: string,
  message: string,
  component: string,
  host?: string,
) => void;

export interface EventRecorderOptions {
  readonly registry: Pick<Registry, "create" | "modify">;
  readonly clock: Clock;
}

/** Kubernetes keeps an event for an hour after it was last seen. */
export const EVENT_LIFETIME_MS = 3_600_000;

const MAX_CACHE_ENTRIES = 4096;
const MAX_WAITING = 1000;
/** With this many different messages, further events of the same reason share one "(combined from similar events)". */
const MAX_SIMILAR = 10;
const SIMILAR_WITHIN_MS = 600_000;
/** Each object may have this many events at once, and then one every five minutes. */
const BURST = 25;
const REFILL_MS = 300_000;

const isReference = (about: ObjectReference | Stored<object>): about is ObjectReference => !("metadata" in about);

function referenceTo(about: ObjectReference | Stored<object>): ObjectReference {
  if (isReference(about)) return about;
  const { apiVersion, kind, metadata } = about;
  const { namespace, name, uid, resourceVersion } = metadata;
  return { apiVersion, kind, ...(namespace && { namespace }), name, uid, resourceVersion };
}

interface Occurrence {
  readonly about: ObjectReference;
  readonly type: EventType;
  readonly reason: string;
  readonly message: string;
  readonly component: string;
  readonly host?: string;
}

/** Kubernetes' event correlation: decides under which message to record an occurrence, or to drop it. */
class EventCorrelator {
  readonly #tokens = new LruMap<{ left: number; sinceMs: number }>(MAX_CACHE_ENTRIES);
  readonly #similar = new LruMap<{ readonly messages: Set<string>; sinceMs: number }>(MAX_CACHE_ENTRIES);

  /** The message to record, or undefined if the object's rate limit is exceeded. */
  admit(occurrence: Occurrence, now: number): string | undefined {
    const message = this.#combine(occurrence, now);
    return this.#takeToken(`${occurrence.component} ${objectKey(occurrence.about)}`, now) ? message : undefined;
  }

  #combine({ about, type, reason, message, component }: Occurrence, now: number): string {
    const key = JSON.stringify([component, objectKey(about), type, reason]);
    const previous = this.#similar.get(key);
    const group =
      previous && now - previous.sinceMs < SIMILAR_WITHIN_MS ? previous : { messages: new Set<string>(), sinceMs: now };
    group.sinceMs = now;
    this.#similar.set(key, group);
    if (group.messages.size < MAX_SIMILAR) group.messages.add(message);
    return group.messages.has(message) ? message : `(combined from similar events): ${message}`;
  }

  #takeToken(key: string, now: number): boolean {
    const bucket = this.#tokens.get(key) ?? { left: BURST, sinceMs: now };
    const refill = Math.floor((now - bucket.sinceMs) / REFILL_MS);
    bucket.left = Math.min(BURST, bucket.left + refill);
    bucket.sinceMs += refill * REFILL_MS;
    this.#tokens.set(key, bucket);
    if (bucket.left < 1) return false;
    bucket.left -= 1;
    return true;
  }
}

const objectKey = ({ kind, namespace, name, uid, fieldPath }: ObjectReference) =>
  JSON.stringify([kind, namespace, name, uid, fieldPath]);

const COMBINED = "(combined from similar events)";

/** Occurrences with the same key are counted as one event. */
function eventKey({ about, type, reason, message, component, host }: Occurrence): string {
  const text = message.startsWith(COMBINED) ? COMBINED : message;
  return JSON.stringify([component, host, objectKey(about), type, reason, text]);
}

function newEvent({ about, type, reason, message, component, host }: Occurrence, name: string, now: number): Event {
  const time = timestamp(now);
  return {
    apiVersion: "v1",
    kind: "Event",
    metadata: { name, namespace: about.namespace || "default" },
    involvedObject: about,
    reason,
    message,
    type,
    source: { component, ...(host && { host }) },
    reportingComponent: component,
    reportingInstance: host ?? "",
    firstTimestamp: time,
    lastTimestamp: time,
    count: 1,
  };
}

/** Increments the event's count. Returns false if the event has expired. */
async function incrementCount(
  registry: EventRecorderOptions["registry"],
  name: string,
  occurrence: Occurrence,
  now: number,
) {
  const counted = await registry.modify("events", occurrence.about.namespace || "default", name, (event) => {
    event.count = (event.count ?? 1) + 1;
    event.lastTimestamp = timestamp(now);
    event.message = occurrence.message;
  });
  return counted !== undefined;
}

/**
 * Creates the cluster's event recorder. Occurrences of the same event are written one after the other, so that a
 * repeat finds the event to count. At most 1000 occurrences wait; further ones are dropped.
 */
export function createEventRecorder({ registry, clock }: EventRecorderOptions): EventRecorder {
  const correlator = new EventCorrelator();
  const names = new LruMap<string>(MAX_CACHE_ENTRIES);
  let waiting = 0;
  const lastWrites = new Map<string, Promise<void>>();
  let sequence = 0n;

  async function write(key: string, occurrence: Occurrence, now: number): Promise<void> {
    const existingName = names.get(key);
    if (existingName && (await incrementCount(registry, existingName, occurrence, now))) return;
    sequence += 1n;
    // Kubernetes' suffix is the time in nanoseconds, in hex. `sequence` fills the digits below a millisecond.
    const name = `${occurrence.about.name}.${(BigInt(now) * 1_000_000n + (sequence % 1_000_000n)).toString(16)}`;
    names.set(key, name);
    await registry.create("events", newEvent(occurrence, name, now));
  }

  function enqueue(occurrence: Occurrence, now: number): Promise<void> {
    const key = eventKey(occurrence);
    const written = (lastWrites.get(key) ?? Promise.resolve())
      .then(() => write(key, occurrence, now))
      // A terminating namespace or a full disk must not fail the operation that the event reports.
      .catch(() => undefined)
      .then(() => {
        if (lastWrites.get(key) === written) lastWrites.delete(key);
      });
    lastWrites.set(key, written);
    return written;
  }

  return (object, type, reason, message, component, host) => {
    const now = clock.now();
    const occurrence: Occurrence = {
      about: referenceTo(object),
      type,
      reason,
      message,
      component,
      ...(host && { host }),
    };
    const admitted = correlator.admit(occurrence, now);
    if (admitted === undefined || waiting >= MAX_WAITING) return;
    waiting += 1;
    void enqueue({ ...occurrence, message: admitted }, now).then(() => {
      waiting -= 1;
    });
  };
}
