/** Serialises JSON-RPC responses as `jsonText` does, but within a size limit and yielding to the event loop. */
import type { BufferReservation } from "../limits/buffer-budget.ts";
import { limits } from "../limits/limits.ts";
import { TimeSlicer } from "../time-slices.ts";
import { RpcError } from "./errors.ts";
import { CoinAmount } from "./json.ts";
import { LazyCollection, LazyText } from "./lazy.ts";

const CHUNK_CHARACTERS = 64 * 1024;
/** A result up to this size is never refused: it may be the only confirmation of a payment that was made. */
const SAFE_BYTES = 1024 * 1024;

export interface ResponseOptions {
  readonly maxBytes?: number | undefined;
  /** This request's share of the memory budget for all clients' responses. */
  readonly reservation?: Pick<BufferReservation, "add"> | undefined;
}

/** Writes the results of one request. */
export class ResponseWriter {
  readonly #signal: AbortSignal;
  readonly #maxBytes: number;
  readonly #reservation: ResponseOptions["reservation"];
  #bytes = 0;
  #refusal: string | undefined;

  constructor(signal: AbortSignal, { maxBytes = limits.answerBytes, reservation }: ResponseOptions = {}) {
    this.#signal = signal;
    this.#maxBytes = maxBytes;
    this.#reservation = reservation;
  }

  /** Why nothing more should be written. Undefined as long as there is room. */
  get refusal(): string | undefined {
    return this.#refusal;
  }

  /** Rejects with RpcError `outOfMemory`, with a lazy list's error, or with the signal's reason. */
  async write(value: unknown): Promise<Buffer[]> {
    const [chunks, before, slicer] = [[] as Buffer[], this.#bytes, new TimeSlicer(this.#signal)];
    const json = new JsonChunker(value);
    try {
      while (!json.isDone) {
        if (json.step()) {
          chunks.push(this.#counted(Buffer.from(json.take())));
          if (this.#refusal && this.#bytes - before > SAFE_BYTES)
            throw new RpcError("outOfMemory", `The call was carried out, but its result is not sent: ${this.#refusal}`);
        }
        if (!json.isDone && (json.isLazy || chunks.length > 0) && slicer.isOver) await slicer.next();
      }
      return chunks;
    } catch (error) {
      this.#reservation?.add(before - this.#bytes);
      this.#bytes = before;
      throw error;
    }
  }

  /** Counts a binary response against the limits. It has one block at most, so it is never refused. */
  raw(bytes: Buffer): Buffer[] {
    return [this.#counted(bytes)];
  }

  #counted(chunk: Buffer): Buffer {
    this.#bytes += chunk.length;
    if (this.#reservation?.add(chunk.length) === false)
      this.#refusal = "other large answers take all the room. Try again in a moment";
    if (this.#bytes > this.#maxBytes)
      this.#refusal = `an answer has at most ${this.#maxBytes} bytes. Ask for less at once, or give the node more memory`;
    return chunk;
  }
}

const DELIMITERS = { array: "[]", object: "{}", text: '""' } as const;

interface OpenValue {
  readonly items: Iterator<unknown>;
  readonly kind: keyof typeof DELIMITERS;
  readonly isLazy: boolean;
  isEmpty: boolean;
}

/** An incremental `JSON.stringify`, with its own stack of open values so that it can pause anywhere. */
class JsonChunker {
  readonly #open: OpenValue[] = [];
  #text = "";
  isDone = false;
  /** Whether the last step ended in a lazy list, whose next item may take long to make. */
  isLazy = false;

  constructor(value: unknown) {
    this.#begin(value);
  }

  /** Writes up to the next item of a lazy list, or until a chunk is full. Returns whether there is a chunk to take. */
  step(): boolean {
    for (let open = this.#open.at(-1); open;) {
      this.#advance(open);
      open = this.#open.at(-1);
      this.isLazy = open?.isLazy === true;
      if (open && this.#text.length >= CHUNK_CHARACTERS) return true;
      if (this.isLazy) return false;
    }
    this.isDone = true;
    return true;
  }

  take(): string {
    const text = this.#text;
    this.#text = "";
    return text;
  }

  #advance(open: OpenValue): void {
    const { done, value: item } = open.items.next();
    if (done) {
      this.#text += DELIMITERS[open.kind][1];
      this.#open.pop();
      return;
    }
    if (open.kind === "text") {
      this.#text += JSON.stringify(item).slice(1, -1);
      return;
    }
    const isObject = open.kind === "object";
    const [name, value] = isObject ? (item as [string, unknown]) : [undefined, item];
    if (isObject && value === undefined) return;
    if (!open.isEmpty) this.#text += ",";
    if (isObject) this.#text += `${JSON.stringify(name)}:`;
    open.isEmpty = false;
    this.#begin(value);
  }

  #begin(value: unknown): void {
    if (value instanceof CoinAmount) this.#text += value.toFixed(8);
    else if (value instanceof LazyCollection) this.#enter(value.items(), value.isObject ? "object" : "array", true);
    else if (value instanceof LazyText) this.#enter(value.pieces(), "text", true);
    else if (Array.isArray(value)) this.#enter(value, "array", false);
    else if (isPlainObject(value)) this.#enter(Object.entries(value), "object", false);
    else this.#text += JSON.stringify(value) ?? "null";
  }

  #enter(items: Iterable<unknown>, kind: OpenValue["kind"], isLazy: boolean): void {
    this.#text += DELIMITERS[kind][0];
    this.#open.push({ items: items[Symbol.iterator](), kind, isLazy, isEmpty: true });
  }
}

const isPlainObject = (value: unknown): value is object =>
  typeof value === "object" && value !== null && typeof (value as { toJSON?: unknown }).toJSON !== "function";
