/** Episodes with many watches on one stream, as a client library has them for a whole process. */
import { ANY, oneOf } from "../../../anomalies/differences.ts";
import { DrillError } from "../../../errors.ts";
import type { OpenCall } from "../../etcd.ts";
import type { Event, Response, WatchCreate } from "../../etcd-messages.ts";
import { isCompacted } from "../etcd-commands.ts";
import { covers } from "../etcd-model.ts";
import { put, rangeOf, requireMended, revisionOf, txn } from "../etcd-requests.ts";
import { type Episodes, PROBE_EVERY_MS } from "./dialog.ts";
import type { EtcdStage } from "./etcd-stage.ts";

const NAMES = ["a", "b", "c"];
const NO_WATCH = -1;

interface Change {
  readonly revision: number;
  readonly key: string;
  /** Undefined for a deletion. */
  readonly value: string | undefined;
  readonly previous: string | undefined;
}

interface Watch {
  readonly request: WatchCreate;
  readonly isRefused: boolean;
  /** The newest revision that was acknowledged before the request. */
  readonly revisionBefore: number;
  /** etcd may send a notification after the answer to a later request, whose watch it then does not cover. */
  readonly isCoveredByProgress: boolean;
  from: number;
  delivered: number;
  isCanceled?: boolean;
  /** It gets no more events, but keeps its id until it is canceled. */
  isCompacted?: boolean;
}

const valueText = (value: string | undefined) => value?.replace(/-{9,}$/, (rest) => ` (${rest.length} more bytes)`);
const changeText = ({ revision, key, value }: Omit<Change, "previous">): string =>
  `${value === undefined ? "the deletion of" : `the put of ${valueText(value)} to`} ${key} at revision ${revision}`;

function isPendingAfter(ms: number, work: Promise<unknown>): Promise<boolean> {
  return new Promise((resolve) => {
    const timer = setTimeout(resolve, ms, true);
    const end = (): void => {
      clearTimeout(timer);
      resolve(false);
    };
    work.then(end, end);
  });
}

/** One stream, with the model of its watches. It reads only in `settle`, when no write is under way. */
class WatchStream {
  readonly open = new Map<number, Watch>();
  readonly changes: Change[] = [];
  /** What the client has last done, for the sentence of an anomaly. */
  situation = "";
  readonly #stage: EtcdStage;
  readonly #call: OpenCall<"Watch/Watch">;
  readonly #requested: Watch[] = [];
  #hasAskedForProgress = false;

  constructor(stage: EtcdStage) {
    this.#stage = stage;
    this.#call = stage.open("Watch/Watch");
  }

  get revision(): number {
    return this.changes.at(-1)?.revision ?? 0;
  }

  create(request: WatchCreate, isRefused = false): void {
    const isCoveredByProgress = !this.#hasAskedForProgress;
    this.#requested.push({
      request,
      isRefused,
      revisionBefore: this.revision,
      isCoveredByProgress,
      from: 0,
      delivered: 0,
    });
    this.#call.send({ createRequest: request });
  }

  cancel(watchId: number): void {
    const watch = this.open.get(watchId);
    if (watch) watch.isCanceled = true;
    this.#call.send({ cancelRequest: { watchId } });
  }

  askForProgress(): void {
    this.#hasAskedForProgress = true;
    this.#call.send({ progressRequest: {} });
  }

  end(): void {
    this.#stage.note("the client closes its side of the stream");
    this.#call.end();
  }

  /** Puts one or two keys, or deletes one. Values are padded to `bytes`. */
  async write(bytes = 0): Promise<void> {
    const { etcd, dialog } = this.#stage;
    const { random } = dialog;
    const keys = NAMES.slice(random.int(NAMES.length))
      .slice(0, 1 + random.int(2))
      .map(dialog.key);
    const previousOf = (key: string) => this.changes.findLast((each) => each.key === key)?.value;
    const [first = ""] = keys;
    if (bytes === 0 && previousOf(first) !== undefined && random.chance(0.25)) {
      const revision = revisionOf(await etcd.call("KV/DeleteRange", { key: first }));
      this.changes.push({ revision, key: first, value: undefined, previous: previousOf(first) });
      return;
    }
    const value = `${this.changes.length}`.padEnd(bytes, "-");
    const { revision } = await txn(
      etcd,
      keys.map((key) => put(key, value)),
    );
    this.changes.push(...keys.map((key) => ({ revision, key, value, previous: previousOf(key) })));
  }

  /** Reads until each request is answered, and each watch has all its events. */
  async settle(): Promise<void> {
    let hasWritten = false;
    for (let what = this.#awaited(); what; what = this.#awaited()) {
      const check = { kind: "silent-watch", broken: `let a watch fall silent${this.situation}` };
      const next = this.#stage.nextOf(this.#call, check, what);
      // A later event proves at once that one was skipped. Silence takes long to prove.
      if (!hasWritten && (await isPendingAfter(PROBE_EVERY_MS, next))) hasWritten = await this.write().then(() => true);
      await this.#take(await next);
    }
  }

  #awaited(): string | undefined {
    if (this.#requested.length > 0) return "the answer to a request for a watch";
    const watches = [...this.open.values()];
    if (watches.some(({ isCanceled }) => isCanceled)) return "the answer to a cancellation";
    return watches.some((watch) => this.#dueTo(watch).length > watch.delivered)
      ? "an acknowledged write's event"
      : undefined;
  }

  #dueTo({ request, from, isCompacted }: Watch): Change[] {
    if (isCompacted) return [];
    return this.changes.filter(
      ({ revision, key, value }) =>
        revision >= from &&
        covers(request, key) &&
        !request.filters?.includes(value === undefined ? "noDelete" : "noPut"),
    );
  }

  #expect(kind: string, broken: string, what: string, expected: unknown, found: unknown): void {
    this.#stage.dialog.expect({ kind, broken: broken + this.situation }, what, expected, found);
  }

  async #take(reply: Response<"Watch/Watch">): Promise<void> {
    const { watchId, created, canceled, events } = reply;
    if (created) return this.#takeCreation(reply);
    const watch = this.open.get(watchId);
    if (reply.compactRevision > 0) {
      if (watch) watch.isCompacted = true;
    } else if (canceled) {
      if (reply.cancelReason) throw new DrillError("not-settled", `the watch was canceled: ${reply.cancelReason}`);
      if (watch)
        this.#expect(
          "wrong-result",
          "canceled a watch that its client had not",
          `the request to cancel watch ${watchId}`,
          "sent",
          watch.isCanceled ? "sent" : "missing",
        );
      this.open.delete(watchId);
    } else if (events.length === 0) this.#takeProgress(watchId, revisionOf(reply));
    else if (watch) for (const event of events) await this.#takeEvent(watchId, watch, event);
    else
      this.#expect(
        "invented-event",
        "sent events for a watch that was canceled or not yet created",
        `watch ${watchId}`,
        "open",
        "not open",
      );
  }

  #takeCreation(reply: Response<"Watch/Watch">): void {
    const { watchId, canceled, cancelReason } = reply;
    const watch = this.#requested.shift();
    if (canceled && !/duplicate|empty/.test(cancelReason))
      throw new DrillError("not-settled", `the watch was canceled: ${cancelReason}`);
    const expected = watch ? (watch.isRefused ? "refused" : "created") : "not requested";
    const broken = "mixed up the ids of a stream's watches, or which watch to refuse";
    const what = `the watch with the requested id ${watch?.request.watchId ?? 0}`;
    this.#expect("wrong-result", broken, what, expected, canceled ? "refused" : "created");
    this.#expect(
      "wrong-result",
      broken,
      `the id ${watchId} in the answer`,
      "free",
      this.open.has(watchId) ? "another watch's" : "free",
    );
    if (!watch || canceled) return;
    this.#expect("wrong-result", broken, "the id of a new watch", watch.request.watchId || ANY, watchId);
    watch.from = watch.request.startRevision || Math.max(revisionOf(reply), watch.revisionBefore) + 1;
    this.open.set(watchId, watch);
  }

  #takeProgress(watchId: number, revision: number): void {
    for (const [id, watch] of this.open) {
      if (
        (watchId !== NO_WATCH && id !== watchId) ||
        watch.isCanceled ||
        watch.isCompacted ||
        !watch.isCoveredByProgress
      )
        continue;
      const next = this.#dueTo(watch)[watch.delivered];
      const what = `the next reply for watch ${id}`;
      if (next && next.revision <= revision)
        this.#expect(
          "missed-event",
          "reported progress beyond an event that it had not sent",
          what,
          changeText(next),
          `progress up to revision ${revision}`,
        );
      // A client that resumes from there would get events from before its start.
      if (!this.#stage.mayBeEtcd && revision < watch.from - 1)
        this.#expect(
          "wrong-result",
          "reported progress from before a watch's start",
          what,
          `at revision ${watch.from - 1} or later`,
          `at revision ${revision}`,
        );
    }
  }

  async #takeEvent(id: number, watch: Watch, { kv, prevKv, isDeletion }: Event): Promise<void> {
    const found = changeText({ revision: kv.modRevision, key: kv.key, value: isDeletion ? undefined : kv.value });
    const due = this.#dueTo(watch);
    const [at, next] = [due.map(changeText).indexOf(found), due[watch.delivered]];
    const unasked =
      kv.modRevision < watch.from ? `from before its start revision ${watch.from}` : "that it had not asked for";
    const [kind, broken] =
      at < 0
        ? ["invented-event", `sent a watch an event ${unasked}`]
        : at < watch.delivered
          ? ["duplicate-event", "sent a watch an event twice"]
          : ["missed-event", "skipped an event of a watch"];
    this.#expect(kind, broken, `the next event of watch ${id}`, next ? changeText(next) : "none", found);
    watch.delivered++;
    const previous = (watch.request.prevKv && valueText(next?.previous)) || "none";
    const expected = !prevKv && previous !== "none" && (await this.#isCompacted(kv.modRevision - 1)) ? ANY : previous;
    const what = `the previous value in ${found}`;
    this.#expect(
      "wrong-result",
      "gave an event a wrong previous value",
      what,
      oneOf(expected),
      valueText(prevKv?.value) ?? "none",
    );
  }

  /** Resolves once the workload `compactions` has gone past all writes so far, or the time is up. */
  async awaitCompaction(): Promise<void> {
    const { dialog } = this.#stage;
    await dialog.until(async () => dialog.timeUp.aborted || this.#isCompacted(this.revision).catch(() => false));
  }

  #isCompacted(revision: number): Promise<boolean> {
    return this.#stage.etcd.call("KV/Range", { key: this.#stage.dialog.key("a"), revision }).then(
      () => false,
      (error: unknown) => isCompacted(error) || Promise.reject(error),
    );
  }
}

/** So many revisions back, a watch may be refused as compacted, which must not harm the others. */
const LONG_AGO = 500;

function drawWatch({ dialog, mayBeEtcd }: EtcdStage, { changes, revision }: WatchStream): WatchCreate {
  const { random, key } = dialog;
  const range = random.pick([
    { key: key("a") },
    { key: key("b") },
    rangeOf(key("a")),
    { key: key("a"), rangeEnd: key("d") },
  ]);
  // etcd loses a deletion at a compacted revision (18089), and its snapshots move a future start back (20221).
  const past = random.pick(changes.filter(({ value }) => value !== undefined)).revision;
  const future = mayBeEtcd ? [] : [revision + 1 + random.int(30), revision + 1_000_000];
  return {
    ...range,
    startRevision: random.pick([0, 0, past, Math.max(1, past - LONG_AGO), revision + 1, ...future]),
    prevKv: random.chance(0.3),
    ...(random.chance(0.2) && { filters: [random.pick(["noPut", "noDelete"] as const)] }),
  };
}

const MAX_CHOSEN_ID = 4;
const UNKNOWN_ID = 999;

async function manyWatches(stage: EtcdStage): Promise<void> {
  const { random, key, has } = stage.dialog;
  if ((await stage.minorVersion()) < 4) throw new DrillError("impossible", "a client can't set a watch's id");
  const stream = new WatchStream(stage);
  const create = (): void => stream.create(drawWatch(stage, stream));
  const steps: Readonly<Record<string, () => unknown>> = {
    "asked for more watches": () => [create(), create()],
    "chosen a watch's id": () => {
      const watchId = 1 + random.int(MAX_CHOSEN_ID);
      stream.create({ ...drawWatch(stage, stream), watchId }, stream.open.has(watchId));
    },
    "asked for a watch on an empty range": () =>
      stream.create({ key: key("b"), rangeEnd: key("a"), startRevision: 0 }, true),
    "canceled another watch": () => stream.cancel(random.pick([...stream.open.keys(), UNKNOWN_ID])),
    "canceled another watch twice": () => {
      const id = random.pick([...stream.open.keys(), UNKNOWN_ID]);
      for (const _ of [1, 2]) stream.cancel(id);
    },
    ...(has("progress requests") && { "asked for progress": () => stream.askForProgress() }),
  };
  await stream.write();
  create();
  create();
  const lingersAt = random.int(6);
  for (let n = 0; n < 6; n++) {
    // etcd keeps the unsent events of a canceled watch for the next one with its id.
    await stream.settle();
    const [done, step] = random.pick(Object.entries(steps));
    stream.situation = `, on a stream whose client had ${done}`;
    step();
    if (n === lingersAt) await stage.dialog.linger();
    await stream.write();
  }
  await stream.settle();
  stream.situation = ", on a stream whose client had closed its side";
  stream.end();
  for (const _ of [1, 2]) await stream.write().then(() => stream.settle());
}

/** Many watches multiply a few values, so that the stream fills and the store does not. */
const SLOW = { watches: 40, writes: 12, bytes: 3000 };

async function slowWatcher(stage: EtcdStage, { asksForProgress = false, isOvertaken = false } = {}): Promise<void> {
  const { random, key } = stage.dialog;
  if (stage.mayBeEtcd) await requireMended(stage.etcd, asksForProgress ? 15220 : 17529);
  const stream = new WatchStream(stage);
  await stream.write();
  for (let n = 0; n < SLOW.watches; n++)
    stream.create(n < 4 ? drawWatch(stage, stream) : { key: key("a"), rangeEnd: key("d"), startRevision: 0 });
  await stream.settle();
  stream.situation = ", on a stream whose client had stopped reading for a while";
  stage.note("the client stops reading");
  for (let n = 0; n < SLOW.writes; n++) {
    await stream.write(SLOW.bytes);
    if (random.chance(0.2)) stream.cancel(random.pick([...stream.open.keys()]));
    if (!asksForProgress && random.chance(0.2)) stream.create(drawWatch(stage, stream));
    if (asksForProgress && random.chance(0.5)) stream.askForProgress();
  }
  await (isOvertaken ? stream.awaitCompaction() : stage.dialog.linger());
  for (const _ of [1, 2]) await stream.write();
  if (asksForProgress) stream.askForProgress();
  stage.note("the client reads again");
  await stream.settle();
  await stream.write().then(() => stream.settle());
}

export const WATCH_EPISODES: Episodes<EtcdStage> = {
  "many watches on a stream": { weight: 10, lingers: true, play: manyWatches },
  "slow watcher": { weight: 2, lingers: true, play: slowWatcher },
  "slow watcher through a compaction": { weight: 0, play: (stage) => slowWatcher(stage, { isOvertaken: true }) },
  "progress requests": {
    weight: 2,
    lingers: true,
    isFeature: true,
    play: (stage) => slowWatcher(stage, { asksForProgress: true }),
  },
};
