/** Follows one primary of the source. One loop fills the spool, and another applies it to the shards. */
import { once } from "node:events";
import type { DumpLimits } from "../../rdb/limits.ts";
import type { ImportRecord } from "../import-client.ts";
import { type Position, type Progress, positionOf } from "../progress.ts";
import type { SourcePrimary } from "../source.ts";
import type { Environment } from "./environment.ts";
import { SourceLost } from "./failures.ts";
import { DumpLoader } from "./load-dump.ts";
import { Receiver } from "./receiver.ts";
import { replay } from "./replay.ts";
import { planResume } from "./resume.ts";
import { Router } from "./router.ts";
import { Spool, type SpoolFiles } from "./spool.ts";
import { race } from "./tasks.ts";
import { Writer } from "./writer.ts";

export interface StreamOptions {
  readonly primary: SourcePrimary;
  readonly files: SpoolFiles;
  readonly limits: DumpLimits;
  readonly carriesFunctions: boolean;
}

/** What the stream goes on from. */
interface Start {
  readonly spool: Spool;
  /** For the shards that have no position yet. */
  readonly dumpOffset: number;
  /** One for each shard, or none in a new copy. */
  readonly records: readonly ImportRecord[];
}

export class Stream {
  readonly name: string;
  readonly receiver: Receiver;
  /** Once this is set, it only applies what is in its spool. */
  loss: SourceLost | undefined;
  readonly #environment: Environment;
  readonly #options: StreamOptions;
  #running: { readonly spool: Spool; readonly writer: Writer } | undefined;

  constructor(environment: Environment, options: StreamOptions) {
    this.name = options.primary.stream;
    this.receiver = new Receiver(environment, options.primary.node);
    this.#environment = environment;
    this.#options = options;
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

  /** Readies the spool for shards with these records. Resolves with undefined if they need a new dump. */
  async prepareResume(copy: string, records: readonly ImportRecord[]): Promise<Start | undefined> {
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

  /** Without `resumed`, it begins with a dump. Ends only by a failure, or by the signal. */
  async run(copy: string, resumed: Start | undefined, signal: AbortSignal): Promise<never> {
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
      await once(signal, "abort");
    }
    throw error;
  }

  async #fetchDump(copy: string, signal: AbortSignal): Promise<Start> {
    const { files } = this.#options;
    await Spool.clear(files);
    const point = await this.receiver.fetchDump(files, signal);
    const label = { ...point, id: this.#environment.randomId(), copy, dumpBytes: this.receiver.dumpBytes };
    return { spool: await Spool.create(files, label), dumpOffset: point.offset, records: [] };
  }

  #writerFor(copy: string, { spool, dumpOffset: offset, records }: Start): Writer {
    const { id, runId, replid, dumpBytes } = spool.label;
    const counts = { database: 0, keys: 0, loadedBytes: 0 };
    const initial: Position = { phase: "copying", runId, replid, offset, ...counts, dumpBytes, spool: id, batch: "" };
    const cursors = this.#environment.shards.map((shard, i) => ({
      shard,
      position: positionOf(records[i], this.name) ?? initial,
      text: records[i]?.positions[this.name]?.text ?? "",
    }));
    const onCommitted = (): void => this.receiver.acknowledge(writer.isCopying ? 0 : writer.lowest.offset);
    const writer = new Writer(cursors, { copy, stream: this.name, id: this.#environment.randomId(), onCommitted });
    return writer;
  }

  async #apply(spool: Spool, writer: Writer, signal: AbortSignal): Promise<never> {
    const { shards, keysOf, skipsUnsupported, onEvent } = this.#environment;
    const { primary, files, limits, carriesFunctions } = this.#options;
    const { source } = this.receiver;
    const slots = { sourceSlots: primary.slots, shardSlots: shards.map((shard) => shard.slots) };
    const router = new Router({ source, ...slots, carriesFunctions, databases: limits.databases, keysOf });
    // Claims all shards before any gets a command. From then on, they refuse the batches of every earlier writer.
    await writer.flush({ spool: spool.label.id });
    if (writer.isCopying) {
      const onSkipped = skipsUnsupported ? (message: string) => onEvent({ kind: "skipped", message }) : undefined;
      await new DumpLoader(router, writer, { source, limits, onSkipped }).load(files.readDump(), signal);
      onEvent({ kind: "copied", source });
    }
    await files.removeDump();
    return replay(spool, router, writer, { source, maxWordBytes: limits.maxWordBytes }, signal);
  }
}
