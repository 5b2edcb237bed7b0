/**
 * Sends entries to replicas: at once from memory, or from the log if the replica is further behind.
 *
 * In `async` mode, where no write waits for replicas, requests ("feeds") are batched for `asyncSendMs`, because a
 * message costs both sides more than the entries in it. The first feed after an idle period is sent at once.
 */
import type { WireEndpoint } from "@coracle/wire";
import type { Core } from "../core/core.ts";
import type { FeedRequest, Input } from "../core/types.ts";
import type { LogClock } from "../options.ts";
import { encodeAppend } from "./codec.ts";
import type { Block } from "./entries.ts";
import type { Settings } from "./settings.ts";
import type { Storage } from "./storage.ts";

export type FeedResult = Extract<Input, { readonly type: "entries-sent" }>;

export class Feeder {
  readonly #core: Pick<Core, "leadingEpoch" | "counts" | "base">;
  readonly #storage: Pick<Storage, "cache" | "read">;
  readonly #endpoint: Pick<WireEndpoint, "send">;
  readonly #clock: LogClock;
  readonly #batchBytes: number;
  /** How long feeds are batched; 0 sends each at once. */
  readonly #batchMs: number;
  readonly #done: (result: FeedResult) => void;
  readonly #onReadError: (error: unknown) => void;
  /** The batched feeds. At most one per replica, because the core waits for each feed's result. */
  #pending: FeedRequest[] = [];
  #nextSendAt = -Infinity;
  #cancel: (() => void) | undefined;

  /** `done` is called once for each feed: synchronously if feeds aren't batched and the entries are in memory. */
  constructor(
    core: Pick<Core, "leadingEpoch" | "counts" | "base">,
    storage: Pick<Storage, "cache" | "read">,
    endpoint: Pick<WireEndpoint, "send">,
    { clock, limits, timing, mode }: Pick<Settings, "clock" | "limits" | "timing" | "mode">,
    done: (result: FeedResult) => void,
    onReadError: (error: unknown) => void = () => {},
  ) {
    this.#onReadError = onReadError;
    this.#core = core;
    this.#storage = storage;
    this.#endpoint = endpoint;
    this.#clock = clock;
    this.#batchBytes = limits.batchBytes;
    this.#batchMs = mode === "async" ? timing.asyncSendMs : 0;
    this.#done = done;
  }

  feed(feeds: readonly FeedRequest[]): void {
    if (this.#batchMs === 0 || feeds.length === 0) {
      for (const feed of feeds) this.#feedNow(feed);
      return;
    }
    this.#pending.push(...feeds);
    const waitMs = this.#nextSendAt - this.#clock.now();
    if (waitMs <= 0) this.#sendPending();
    else this.#cancel ??= this.#clock.after(waitMs, () => this.#sendPending());
  }

  stop(): void {
    this.#cancel?.();
    this.#pending = [];
  }

  #sendPending(): void {
    this.#cancel?.();
    this.#cancel = undefined;
    this.#nextSendAt = this.#clock.now() + this.#batchMs;
    const feeds = this.#pending;
    this.#pending = [];
    for (const feed of feeds) this.#feedNow(feed);
  }

  #feedNow(feed: FeedRequest): void {
    const from = feed.after.index + 1;
    const isEmpty = feed.through < from;
    const blocks = isEmpty ? [] : this.#storage.cache.blocks(from, feed.through, this.#batchBytes);
    if (blocks) {
      this.#done(this.#send(feed, blocks));
      return;
    }
    this.#storage.read(from, this.#batchBytes).then(
      (block) => this.#done(this.#send(feed, [block])),
      // Unless it is damage, the entries were dropped meanwhile. The replica's next session then gets a snapshot.
      (error: unknown) => {
        // A former primary may have truncated its log during the read.
        if (this.#core.leadingEpoch === feed.epoch) this.#onReadError(error);
        this.#done(notSent(feed));
      },
    );
  }

  #send(feed: FeedRequest, blocks: readonly Block[]): FeedResult {
    const { to, session, epoch, after: prev, commit, echo } = feed;
    // After the core asked for this feed, this node may have stopped leading, and its log may have been truncated.
    if (this.#core.leadingEpoch !== epoch) return notSent(feed);
    // The cache may outlast a compaction, but the core no longer knows the epochs of those entries.
    if (prev.index < this.#core.base.index) return notSent(feed);
    const last = blocks.at(-1);
    const through = last ? last.first + last.count - 1 : prev.index;
    const head = encodeAppend({
      type: "append",
      epoch,
      prev,
      entries: this.#core.counts(prev.index, through),
      commit,
      echo,
    });
    const isSent = this.#endpoint.send(to, head, ...blocks.map((block) => block.bytes));
    const sizeBytes = blocks.reduce((sum, block) => sum + block.bytes.length, 0);
    return { type: "entries-sent", to, session, through, sizeBytes, isSent };
  }
}

const notSent = ({ to, session, after }: FeedRequest): FeedResult => ({
  type: "entries-sent",
  to,
  session,
  through: after.index,
  sizeBytes: 0,
  isSent: false,
});
