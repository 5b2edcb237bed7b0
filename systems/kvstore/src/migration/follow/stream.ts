/** Follows one primary of the source. One loop fills the spool, and another applies it to the shards. */

import type { Words } from "../../rdb/commands.ts";
import type { ImportRecord } from "../import-client.ts";
import type { KeyId } from "../key-id.ts";
import { EMPTY_POSITION, type Progress, positionOf, requestOf } from "../progress.ts";
import type { SourcePrimary } from "../source.ts";
import type { Environment } from "./environment.ts";
import { SourceLost } from "./failures.ts";
import { type Feed, type FeedOptions, routerFor } from "./feed.ts";
import { DumpLoader } from "./load-dump.ts";
import { Receiver } from "./receiver.ts";
import { Recopier } from "./recopier.ts";
import { replay } from "./replay.ts";
import { planResume } from "./resume.ts";
import { Spool, type SpoolFiles } from "./spool.ts";
import { Retrier, race, untilAborted } from "./tasks.ts";
import { Writer } from "./writer.ts";

export interface StreamOptions extends FeedOptions {
  readonly files: SpoolFiles;
}

/** What the stream goes on from. */
interface Start {
  readonly spool: Spool;
  /** For the shards that have no position yet. */
  readonly dumpOffset: number;
  /** One for each shard, or none in a new copy. */
  readonly records: readonly ImportRecord[];
}

export class Stream implements Feed {
  readonly name: string;
  readonly receiver: Receiver;
  /** Once this is set, it only applies what is in its spool. */
  loss: SourceLost | undefined;
  readonly #environment: Environment;
  readonly #options: StreamOptions;
  #resumed: Start | undefined;
  #recopier: Recopier | undefined;
  #running: { readonly spool: Spool; readonly writer: Writer } | undefined;

  constructor(environment: Environment, options: StreamOptions) {
    this.name = options.primary.stream;
    this.receiver = new Receiver(environment, options.primary.node);
    this.#environment = environment;
    this.#options = options;
  }

  get source(): string {
    return this.receiver.source;
  }

  get problem(): string | undefined {
    return this.receiver.problem ?? this.#recopier?.problem;
  }

  get progress(): Progress {
    if (!this.#running)
      return { phase: "receiving", keys: 0, loadedBytes: 0, dumpBytes: this.receiver.dumpBytes, lagBytes: 0 };
    const { spool, writer } = this.#running;
    const { keys, loadedBytes, dumpBytes, offset } = writer.lowest;
    const lagBytes = Math.max(0, spool.label.offset - offset);
    return { phase: writer.isCopying ? "copying" : "following", keys, loadedBytes, dumpBytes, lagBytes };
  }

  /** Whether the store lacks the dump, or something else that the source may not have any more. */
  get hasUnsaved(): boolean {
    const isCutOff = this.loss !== undefined || this.receiver.problem !== undefined;
    return isCutOff ? !this.#running?.spool.isDrained : this.progress.phase !== "following";
  }

  pointTo(primary: SourcePrimary): void {
    this.receiver.pointTo(primary);
  }

  onHeartbeat(record: ImportRecord): void {
    const request = requestOf(record);
    if (request) this.#recopier?.accept(request);
    if (this.#recopier?.hasWork && !this.loss) this.#running?.spool.wakeReader();
  }

  async prepareResume(copy: string, records: readonly ImportRecord[]): Promise<boolean> {
    this.#resumed = await this.#findStart(copy, records);
    return this.#resumed !== undefined;
  }

  /** Readies the spool for shards with these records. Resolves with undefined if they need a new dump. */
  async #findStart(copy: string, records: readonly ImportRecord[]): Promise<Start | undefined> {
    const { files } = this.#options;
    const content = await Spool.inspect(files);
    const positions = records.map((record) => positionOf(record, this.name));
    const plan = planResume(copy, positions, content);
    if (plan.kind === "copy-anew") return undefined;
    if (plan.kind === "keep-spool")
      return content && { spool: new Spool(files, content), dumpOffset: content.start, records };
    await Spool.clear(files);
    const spool = await Spool.create(files, { ...plan.from, id: this.#environment.randomId(), copy, dumpBytes: 0 });
    return { spool, dumpOffset: plan.from.offset, records };
  }

  async run(copy: string, isResumed: boolean, signal: AbortSignal): Promise<never> {
    const resumed = isResumed ? this.#resumed : undefined;
    try {
      const start = resumed ?? (await this.#fetchDump(copy, signal));
      const { spool } = start;
      const writer = this.#writerFor(copy, start);
      this.#running = { spool, writer };
      if (resumed && writer.isCopying)
        this.#environment.onEvent({ kind: "rereading", source: this.receiver.source, keys: writer.lowest.keys });
      const highestOffset = Math.max(...writer.positions.map(({ offset }) => offset));
      return await race(signal, [
        (ended) => this.receiver.receive(spool, highestOffset, ended).catch((error) => this.#outlast(error, ended)),
        (ended) => this.#apply(spool, writer, ended),
      ]);
    } finally {
      this.receiver.disconnect();
    }
  }

  async #outlast(error: unknown, signal: AbortSignal): Promise<never> {
    if (error instanceof SourceLost && !signal.aborted) {
      this.loss = error;
      await untilAborted(signal);
    }
    throw error;
  }

  async #fetchDump(copy: string, signal: AbortSignal): Promise<Start> {
    const { files } = this.#options;
    await Spool.clear(files);
    const point = await this.receiver.fetchDump(files, this.#options.primary.namedReplica, signal);
    const label = { ...point, id: this.#environment.randomId(), copy, dumpBytes: this.receiver.dumpBytes };
    return { spool: await Spool.create(files, label), dumpOffset: point.offset, records: [] };
  }

  #writerFor(copy: string, { spool, dumpOffset: offset, records }: Start): Writer {
    const { id, runId, replid, dumpBytes } = spool.label;
    const initial = { ...EMPTY_POSITION, runId, replid, offset, dumpBytes, spool: id };
    const onCommitted = (): void => this.receiver.acknowledge(writer.isCopying ? 0 : writer.lowest.offset);
    const writer = new Writer(this.#environment, { copy, stream: this.name, records, initial, onCommitted });
    return writer;
  }

  async #apply(spool: Spool, writer: Writer, signal: AbortSignal): Promise<never> {
    const { source: redis, skipsUnsupported, now, onEvent } = this.#environment;
    const { files, limits } = this.#options;
    const { source } = this;
    const router = routerFor(this.#environment, this.#options, source);
    // Claims all shards before any gets a command. From then on, they refuse the batches of every earlier writer.
    await writer.flush({ spool: spool.label.id });
    if (writer.isCopying) {
      const onSkipped = skipsUnsupported ? (message: string) => onEvent({ kind: "skipped", message }) : undefined;
      await new DumpLoader(router, writer, { source, limits, onSkipped }).load(files.readDump(), signal);
      onEvent({ kind: "copied", source });
    }
    await files.removeDump();
    const readKeys = (ids: readonly KeyId[]) => redis.readKeys(this.receiver.node, ids, signal);
    const askKeys = (words: Words) =>
      new Retrier(this.#environment).run(() => redis.keysOf(this.receiver.node, words, signal), signal);
    const recopier = new Recopier(router, writer, { limits, skipsUnsupported, now, readKeys });
    this.#recopier = recopier;
    return replay({ spool, router, writer, recopier }, { source, maxWordBytes: limits.maxWordBytes, askKeys }, signal);
  }
}
