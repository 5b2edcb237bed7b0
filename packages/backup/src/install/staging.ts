/** One run of `Installer.stage`. It turns the agent's pieces into a history, and outlives the agent's connections. */
import { EventEmitter, once } from "node:events";
import { messageOf } from "@coracle/base";
import type { Chunks } from "../destination/types.ts";
import type { LogEntry } from "../source.ts";
import { type Cursor, covers, decodeLog, type Part, type Piece, type StagingProgress } from "./protocol.ts";
import type { RemoteHistory, StageContext } from "./types.ts";

const LONG_POLL_MS = 1000;

type Work = (context: Pick<StageContext, "signal" | "onChecked">, history: RemoteHistory) => Promise<void>;

export class Staging {
  /** Undefined once it has ended. */
  progress: StagingProgress | undefined = { phase: "base", done: 0 };
  wanted: Cursor | undefined;
  failure: string | undefined;
  readonly #events = new EventEmitter().setMaxListeners(0);
  readonly #stopping = new AbortController();
  readonly #ended: Promise<void>;

  constructor({ shard, base }: Pick<RemoteHistory, "shard" | "base">, work: Work) {
    const history: RemoteHistory = {
      shard,
      base,
      read: (name, offset = 0) => this.#read(name, offset),
      entries: (afterIndex = base.position.index) => this.#entries(afterIndex, base.position.index),
    };
    this.#ended = this.#run(work, history);
  }

  /** Ignores a piece that is not wanted, such as one that two commands have both sent. */
  take(piece: Piece): void {
    const { wanted } = this;
    if (!covers(piece, wanted)) return;
    this.wanted = undefined;
    this.#events.emit("bytes", piece.bytes.subarray(wanted.offset - piece.offset));
  }

  /** Resolves once it wants a piece or has ended, or after a second. */
  async settled(): Promise<void> {
    if (this.wanted || !this.progress) return;
    const timer = setTimeout(() => this.#events.emit("settled"), LONG_POLL_MS);
    await once(this.#events, "settled");
    clearTimeout(timer);
  }

  stop(): Promise<void> {
    this.#stopping.abort();
    return this.#ended;
  }

  async #run(work: Work, history: RemoteHistory): Promise<void> {
    const { signal } = this.#stopping;
    const onChecked = (done: number): void => {
      this.progress = { phase: "check", done };
    };
    try {
      await work({ signal, onChecked }, history);
    } catch (error) {
      if (!signal.aborted) this.failure = messageOf(error);
    }
    [this.progress, this.wanted] = [undefined, undefined];
    this.#events.emit("settled");
  }

  async *#read(part: Part, start: number): Chunks {
    for (let offset = start; ;) {
      if (typeof part === "string") this.progress = { phase: "base", done: offset };
      this.wanted = { part, offset };
      this.#events.emit("settled");
      const [bytes] = (await once(this.#events, "bytes", { signal: this.#stopping.signal })) as [Uint8Array];
      if (bytes.length === 0) return;
      offset += bytes.length;
      yield bytes;
    }
  }

  async *#entries(afterIndex: number, baseIndex: number): AsyncGenerator<readonly LogEntry[]> {
    this.progress = { phase: "log", done: afterIndex - baseIndex };
    for await (const entries of decodeLog(this.#read(afterIndex, 0))) {
      yield entries;
      this.progress = { phase: "log", done: this.progress.done + entries.length };
    }
    this.progress = { phase: "check", done: 0 };
  }
}
