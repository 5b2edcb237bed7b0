/**
 * Watch streams: one line of JSON per event in a chunked response. If a client reads too slowly and `MAX_BACKLOG_BYTES`
 * are waiting for it, its watch is ended. It then lists and watches again, as every Kubernetes client does.
 */

import type { ServerResponse } from "node:http";
import type { ApiRegistry, WatchMessage, WatchOptions } from "../../machinery/api-registry.ts";
import type { ResourceDescriptor } from "../../machinery/descriptor.ts";
import { isStatus, type StatusError } from "../../machinery/errors.ts";
import { apiVersionOf } from "../../machinery/resources/resource-info.ts";
import type { StoredObject, WatchEventType } from "../../machinery/types.ts";
import type { ApiCall, ApiContext } from "../context.ts";
import { integer, watchOptions } from "../http/options.ts";
import { eventBytes } from "../http/serialize.ts";

const MAX_BACKLOG_BYTES = 8 * 1024 * 1024;
const MIN_TIMEOUT_SECONDS = 1800;

/** Converts an object to the form that the client asked for. If undefined, objects are sent unchanged. */
export type ObjectConverter = (object: StoredObject) => unknown;

/** Serves the watch until the client disconnects, the requested time is over, or the server stops. */
export function serveWatch(
  context: ApiContext,
  call: ApiCall,
  resource: ResourceDescriptor,
  convert?: ObjectConverter,
): void {
  const { query, namespace } = call.info;
  const options = watchOptions(query, namespace);
  const timeoutSeconds = integer(query, "timeoutSeconds") || MIN_TIMEOUT_SECONDS * (1 + Math.random());
  const { response } = call;
  const stream = new WatchStream(context.registry, response, resource, convert);
  response.setHeader("Content-Type", "application/json");
  response.setHeader("Cache-Control", "no-cache, private");
  const stops = [subscribe(context, stream, resource, options)];
  response.flushHeaders();
  stops.push(
    context.counters.watching(),
    onAbort(context.stopping, () => response.end()),
  );
  const expire = () => {
    // No bookmark for custom resources: a client resuming from it would miss changes that still await conversion.
    if (options.allowBookmarks && !resource.isCustom) stream.bookmark(context.registry.resourceVersion);
    response.end();
  };
  stops.push(context.clock.after(timeoutSeconds * 1000, expire));
  response.on("close", () => {
    for (const stop of stops) stop();
  });
}

/** Expired (the version is too old) is sent inside the stream, where clients expect it. Other errors are thrown. */
function subscribe(
  context: ApiContext,
  stream: WatchStream,
  resource: ResourceDescriptor,
  options: WatchOptions,
): () => void {
  try {
    return stream.begin((listener) => context.registry.watch(resource, options, listener));
  } catch (error) {
    if (!isStatus(error, "Expired")) throw error;
    stream.fail(error);
    return () => {};
  }
}

function onAbort(signal: AbortSignal, task: () => void): () => void {
  signal.addEventListener("abort", task);
  return () => signal.removeEventListener("abort", task);
}

class WatchStream {
  readonly #registry: ApiRegistry;
  readonly #response: ServerResponse;
  readonly #resource: ResourceDescriptor;
  readonly #convert: ObjectConverter | undefined;
  #hasSentInitialEvents = false;
  #bytesSinceInitialEvents = 0;

  constructor(
    registry: ApiRegistry,
    response: ServerResponse,
    resource: ResourceDescriptor,
    convert: ObjectConverter | undefined,
  ) {
    this.#registry = registry;
    this.#response = response;
    this.#resource = resource;
    this.#convert = convert;
  }

  /** Subscribes. The events for present objects are sent in one piece and don't count as backlog. */
  begin(subscribe: (listener: (message: WatchMessage) => void) => () => void): () => void {
    this.#response.cork();
    try {
      return subscribe((message) => this.#deliver(message));
    } finally {
      this.#response.uncork();
      this.#hasSentInitialEvents = true;
    }
  }

  #deliver(message: WatchMessage): void {
    if (message.type === "ERROR") this.fail(message.error);
    else if (message.type === "BOOKMARK") this.bookmark(message.resourceVersion, message.initialEventsEnd);
    else this.#write(this.#line(message.type, message.object));
  }

  #line(type: WatchEventType, object: StoredObject): Buffer | string {
    if (this.#convert === undefined) return eventBytes(this.#registry, type, object);
    return `${JSON.stringify({ type, object: this.#convert(object) })}\n`;
  }

  bookmark(resourceVersion: string, isInitialEventsEnd = false): void {
    const annotations = { "k8s.io/initial-events-end": "true" };
    const metadata = { resourceVersion, creationTimestamp: null, ...(isInitialEventsEnd && { annotations }) };
    const object = { kind: this.#resource.kind, apiVersion: apiVersionOf(this.#resource), metadata };
    const converted = this.#convert === undefined ? object : this.#convert(object as unknown as StoredObject);
    this.#write(`${JSON.stringify({ type: "BOOKMARK", object: converted })}\n`);
  }

  fail(error: StatusError): void {
    this.#write(`${JSON.stringify({ type: "ERROR", object: error.toStatus() })}\n`);
    this.#response.end();
  }

  #write(line: Buffer | string): void {
    const response = this.#response;
    if (response.writableEnded || response.destroyed) return;
    // Whatever waits beyond the later events is the rest of the initial ones.
    const backlogBytes = Math.min(response.writableLength, this.#bytesSinceInitialEvents);
    if (this.#hasSentInitialEvents) this.#bytesSinceInitialEvents += Buffer.byteLength(line);
    if (backlogBytes > MAX_BACKLOG_BYTES) response.destroy();
    else response.write(line);
  }
}
