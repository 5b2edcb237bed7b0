/** etcdserverpb.Watch: many watches on one stream. */
import { systemCode, WhitewaterError } from "../../errors.ts";
import type { WatchEvent, Watcher } from "../../kv/types.ts";
import { type LazyList, mapLazily } from "../../proto/chunked.ts";
import { watchRequest, watchResponse } from "../../proto/watch.ts";
import { grpc } from "../../refusals.ts";
import type { EtcdContext } from "../context.ts";
import { goErrorText, refuseCall, type Service, service, streaming } from "../grpc.ts";
import type { CallHandler, ServerCall } from "../http2/call.ts";
import { LargeResponse } from "../large-response.ts";
import { fragmentsOf } from "./fragments.ts";
import { requiringLeader } from "./leader-guard.ts";
import { eventDraft, SharedEvents } from "./shared-events.ts";

type Response = Parameters<typeof watchResponse.encode>[0];
type CreateRequest = NonNullable<ReturnType<typeof watchRequest.decode>["createRequest"]>;

/** The id in answers that are about no watch, or about all. */
const NO_WATCH = -1n;
/** Approximate memory of one watch. This many bytes of watched keys count as one more watch. */
const WATCH_BYTES = 2560;
const PROGRESS_RETRY_MS = 50;
const filter = { noPut: 0, noDelete: 1 } as const;

interface OpenWatch {
  readonly watcher: Watcher;
  readonly startRevision: number;
  readonly isFragmented: boolean;
  readonly wantsProgress: boolean;
  /** Whether events were sent since progress was last reported. */
  hasSent: boolean;
}

class WatchStream implements CallHandler {
  readonly #context: EtcdContext;
  readonly #call: ServerCall;
  readonly #sharedEvents: SharedEvents;
  readonly #watches = new Map<bigint, OpenWatch>();
  /** Ids of watches that a compaction has ended. As in etcd, each stays taken until the client cancels it. */
  readonly #compactedIds = new Set<bigint>();
  #nextId = 0n;
  #progressTimer: NodeJS.Timeout | undefined;
  #progressRetry: NodeJS.Timeout | undefined;

  constructor(context: EtcdContext, call: ServerCall, sharedEvents: SharedEvents) {
    this.#context = context;
    this.#call = call;
    this.#sharedEvents = sharedEvents;
  }

  message(body: Buffer): void {
    try {
      const { createRequest, cancelRequest, progressRequest } = watchRequest.decode(body);
      if (createRequest !== undefined) this.#create(createRequest);
      else if (cancelRequest !== undefined) this.#cancel(cancelRequest.watchId);
      else if (progressRequest !== undefined) this.#sendStreamProgress();
    } catch (error) {
      if (!(error instanceof WhitewaterError)) throw error;
      if (isStoreClosed(error)) this.#refuseStream(error);
      else this.#call.end(grpc.internal, error.message);
    }
  }

  /** A client that has sent all its requests may close its side. The watches continue until the call ends. */
  ended(): void {}

  drained(): void {
    for (const { watcher } of this.#watches.values()) watcher.resume();
  }

  closed(): void {
    clearInterval(this.#progressTimer);
    clearTimeout(this.#progressRetry);
    for (const { watcher } of this.#watches.values()) watcher.cancel();
    this.#watches.clear();
  }

  #send(response: Response): boolean {
    return this.#call.send(watchResponse.encode({ header: this.#context.header(), ...response }));
  }

  /** Clients give up a watch that is canceled. After a stream's end, they resume it wherever their endpoints lead. */
  #refuseStream(error: unknown): void {
    refuseCall(this.#call, error, this.#context.onFault);
  }

  #create(request: CreateRequest): void {
    const cancelReason = this.#refusalOf(request);
    if (cancelReason !== undefined) {
      this.#send({ watchId: NO_WATCH, created: true, canceled: true, cancelReason });
      return;
    }
    // With id 0, the client leaves the choice to the server.
    const watchId = request.watchId === 0n ? this.#freshId() : request.watchId;
    this.#send({ watchId, created: true });
    this.#watches.set(watchId, this.#begin(watchId, request));
    if (request.progressNotify) this.#progressTimer ??= this.#startProgress();
  }

  #refusalOf(request: CreateRequest): string | undefined {
    if (request.startRevision < 0) return "etcdserver: mvcc: required revision has been compacted";
    const refusal = this.#refusalToRead(request);
    if (refusal !== undefined) return refusal;
    if (isEmpty(request)) return "mvcc: watcher range is empty";
    if (request.watchId !== 0n && this.#isTaken(request.watchId))
      return "mvcc: duplicate watch ID provided on the WatchStream";
    const { watchers, watchedBytes } = this.#context.kv.status();
    const count = watchers + this.#compactedIds.size + Math.floor(watchedBytes / WATCH_BYTES);
    return count >= this.#context.maxWatches ? "etcdserver: too many requests" : undefined;
  }

  #refusalToRead(request: CreateRequest): string | undefined {
    try {
      this.#context.kv.checkWatch(rangeOf(request));
      return undefined;
    } catch (error) {
      if (isStoreClosed(error)) throw error;
      return goErrorText(error);
    }
  }

  #isTaken(watchId: bigint): boolean {
    return this.#watches.has(watchId) || this.#compactedIds.has(watchId);
  }

  #begin(watchId: bigint, request: CreateRequest): OpenWatch {
    const { startRevision, prevKv, filters } = request;
    const options = {
      ...rangeOf(request),
      startRevision,
      prevKv,
      noPut: filters.includes(filter.noPut),
      noDelete: filters.includes(filter.noDelete),
    };
    const watcher = this.#context.kv.watch(options, {
      events: (events, revision) => this.#events(watchId, events, revision),
      manyEvents: (events, revision) => this.#manyEvents(watchId, events, revision),
      compacted: (compactRevision) => {
        this.#watches.delete(watchId);
        this.#compactedIds.add(watchId);
        this.#send({ watchId, canceled: true, compactRevision });
      },
      refused: (error) => {
        this.#watches.delete(watchId);
        if (isStoreClosed(error)) this.#refuseStream(error);
        else this.#send({ watchId, canceled: true, cancelReason: goErrorText(error) });
      },
    });
    return {
      watcher,
      startRevision,
      isFragmented: request.fragment,
      wantsProgress: request.progressNotify,
      hasSent: false,
    };
  }

  /** Sends events, whose encoding all watches share. Returns false for back-pressure, like `#manyEvents`. */
  #events(watchId: bigint, events: readonly WatchEvent[], revision: number): boolean {
    const encoded = this.#sharedEvents.encode(events);
    if (encoded === undefined) return this.#manyEvents(watchId, events, revision);
    return this.#call.send(encoded, watchResponse.encode(this.#headOf(watchId, revision)));
  }

  #manyEvents(watchId: bigint, events: LazyList<WatchEvent>, revision: number): boolean {
    const { kv, maxRequestBytes } = this.#context;
    const head = this.#headOf(watchId, revision);
    const drafts = mapLazily(events, eventDraft);
    const messages =
      this.#watches.get(watchId)?.isFragmented === true
        ? mapLazily(fragmentsOf(drafts, maxRequestBytes), (fragment) => ({ ...head, ...fragment }))
        : [{ ...head, events: drafts }];
    return this.#call.sendLarge(LargeResponse.of(watchResponse, messages, kv, 0));
  }

  /** The fields of a response besides its events. Also sets `hasSent`, which skips the next progress report. */
  #headOf(watchId: bigint, revision: number) {
    const watch = this.#watches.get(watchId);
    if (watch !== undefined) watch.hasSent = true;
    return { header: this.#context.header(revision), watchId };
  }

  #cancel(watchId: bigint): void {
    if (!this.#isTaken(watchId)) return;
    this.#watches.get(watchId)?.watcher.cancel();
    this.#watches.delete(watchId);
    this.#compactedIds.delete(watchId);
    this.#send({ watchId, canceled: true });
  }

  /** Reports progress for the whole stream, once every watch is up to date. Several requests are answered together. */
  #sendStreamProgress(): void {
    if (this.#progressRetry !== undefined) return;
    const isCurrent = [...this.#watches.values()].every((watch) => this.#isCurrent(watch));
    if (isCurrent) this.#send({ watchId: NO_WATCH });
    else
      this.#progressRetry = setTimeout(() => {
        this.#progressRetry = undefined;
        this.#sendStreamProgress();
      }, PROGRESS_RETRY_MS);
  }

  /** Clients resume after the last reported revision. One from before a watch's start would make them repeat events. */
  #isCurrent({ watcher, startRevision }: OpenWatch): boolean {
    return watcher.isCurrent() && startRevision <= this.#context.kv.status().revision + 1;
  }

  #startProgress(): NodeJS.Timeout {
    return setInterval(() => {
      for (const [watchId, watch] of this.#watches) {
        if (watch.wantsProgress && !watch.hasSent && this.#isCurrent(watch)) this.#send({ watchId });
        watch.hasSent = false;
      }
    }, this.#context.progressIntervalMs).unref();
  }

  #freshId(): bigint {
    while (this.#isTaken(this.#nextId)) this.#nextId++;
    return this.#nextId++;
  }
}

const isStoreClosed = (error: unknown): boolean => systemCode(error) === "store-closed";

/** An empty key stands for the smallest one. */
const rangeOf = ({ key, rangeEnd }: CreateRequest) => ({ key: key === "" ? "\0" : key, rangeEnd });

const isEmpty = ({ key, rangeEnd }: CreateRequest): boolean => rangeEnd !== "" && rangeEnd !== "\0" && rangeEnd <= key;

export const watchMethods = (context: EtcdContext): Service => {
  const shared = new SharedEvents(context.maxRequestBytes);
  const watch = streaming(watchRequest, watchResponse, (call) => new WatchStream(context, call, shared));
  return service("etcdserverpb.Watch", { Watch: requiringLeader(context, watch) });
};
