/** Parses RESP2 replies from a byte stream, for the command line's client. */
import { KvStoreError } from "../errors.ts";
import { type Reply, ReplyError, SimpleString } from "../reply.ts";
import { Views } from "../store/encoding/views.ts";

const [CR, LF, DOLLAR, ZERO, COLON] = [13, 10, 36, 48, 58];
const MAX_DIGITS = 9;
const SHORT_LINE = 12;
/** The reply to COMMAND has eight levels. */
const MAX_DEPTH = 32;
/**
 * @limit kvstore: in a live migration, the DUMP output of one key | the key is skipped. You can't cut over until you
 * split or delete the key
 */
const MAX_REPLY_BYTES = 128 * 1024 * 1024;

/** A list whose items have not all arrived. */
interface OpenList {
  readonly items: Reply[];
  readonly length: number;
}

/** Each item is parsed once, however many chunks its list comes in. */
export class ReplyParser {
  #chunks: Buffer[] = [];
  #input: Buffer = Buffer.alloc(0);
  #views = new Views(this.#input);
  #at = 0;
  #lineEnd = 0;
  /** The unparsed bytes of `#input` and `#chunks` together. */
  #unparsedBytes = 0;
  /** What has been parsed of the present reply. */
  #parsedBytes = 0;
  /** The next item has at least this many bytes. Before they have arrived, there is no point in joining chunks. */
  #neededBytes = 0;
  /** The outermost comes first. */
  readonly #lists: OpenList[] = [];

  push(chunk: Buffer): void {
    this.#chunks.push(chunk);
    this.#unparsedBytes += chunk.length;
    if (this.#parsedBytes + this.#unparsedBytes > MAX_REPLY_BYTES)
      throw new KvStoreError("protocol", "The server's answer is longer than 128 MiB.");
  }

  /** The next complete reply; undefined if there is none yet. Throws `protocol` if the server does not speak RESP2. */
  next(): Reply | undefined {
    if (this.#unparsedBytes < this.#neededBytes) return undefined;
    this.#joinChunks();
    for (let item = this.#item(); item !== undefined; item = this.#item()) {
      const list = this.#lists.at(-1);
      if (list) list.items.push(item);
      else {
        this.#parsedBytes = 0;
        return item;
      }
    }
    return undefined;
  }

  #joinChunks(): void {
    if (this.#chunks.length === 0) return;
    this.#input = Buffer.concat([this.#input.subarray(this.#at), ...this.#chunks]);
    this.#views = new Views(this.#input);
    this.#chunks = [];
    this.#at = 0;
  }

  /** The next value, or the innermost list once it is full. Undefined if more bytes are needed. */
  #item(): Reply | undefined {
    const list = this.#lists.at(-1);
    if (list && list.items.length === list.length) return this.#lists.pop()?.items;
    if (this.#lists.length === MAX_DEPTH) throw notResp("its lists are nested too deep");
    const sign = this.#input[this.#at];
    const count = sign === DOLLAR || sign === COLON ? this.#digits() : -1;
    if (count >= 0 && sign === DOLLAR) return this.#bulk(this.#lineEnd + 2, count);
    if (count < 0) return this.#itemByLine();
    this.#advanceTo(this.#lineEnd + 2);
    return count;
  }

  /** Most lines are a sign and a small number, which needs no text. Returns -1 for any other, and sets `#lineEnd`. */
  #digits(): number {
    const [input, start] = [this.#input, this.#at + 1];
    const end = Math.min(start + MAX_DIGITS + 1, input.length - 1);
    for (let at = start, value = 0; at < end; at++) {
      const digit = (input[at] as number) - ZERO;
      this.#lineEnd = at;
      if (digit < 0 || digit > 9) return at > start && input[at] === CR && input[at + 1] === LF ? value : -1;
      value = 10 * value + digit;
    }
    return -1;
  }

  #itemByLine(): Reply | undefined {
    const short = shortLineAt(this.#input, this.#at);
    const lineEnd = short === undefined ? this.#input.indexOf("\r\n", this.#at) : this.#at + short.length;
    if (lineEnd < 0) return undefined;
    const line = short ?? this.#input.toString("utf8", this.#at, lineEnd);
    const rest = line.slice(1);
    if (line[0] === "$" && rest !== "-1") return this.#bulk(lineEnd + 2, lengthOf(rest));
    if (line[0] === "*" && rest !== "-1") {
      this.#lists.push({ items: [], length: lengthOf(rest) });
      this.#advanceTo(lineEnd + 2);
      return this.#item();
    }
    const value = valueOfLine(line);
    this.#advanceTo(lineEnd + 2);
    return value;
  }

  #bulk(start: number, length: number): Buffer | undefined {
    const end = start + length;
    if (this.#input.length < end + 2) {
      this.#neededBytes = end + 2 - this.#at;
      return undefined;
    }
    this.#advanceTo(end + 2);
    return this.#views.of(start, length);
  }

  #advanceTo(at: number): void {
    this.#parsedBytes += at - this.#at;
    this.#unparsedBytes -= at - this.#at;
    this.#neededBytes = 0;
    this.#at = at;
  }
}

/** Most lines are a few characters of ASCII. For those, a loop is faster than two calls into native code. */
function shortLineAt(input: Buffer, start: number): string | undefined {
  const end = Math.min(start + SHORT_LINE, input.length - 1);
  for (let [line, at] = ["", start]; at < end && (input[at] as number) < 128; at++) {
    if (input[at] === CR && input[at + 1] === LF) return line;
    line += String.fromCharCode(input[at] as number);
  }
  return undefined;
}

function valueOfLine(line: string): Reply {
  if (line[0] === "+") return new SimpleString(line.slice(1));
  if (line[0] === "-") return new ReplyError(line.slice(1));
  if (line[0] === ":") return Number(line.slice(1));
  if (line === "$-1" || line === "*-1") return null;
  throw notResp(`it begins with ${JSON.stringify(line.slice(0, 20))}`);
}

function lengthOf(text: string): number {
  if (/^\d{1,9}$/.test(text)) return Number(text);
  throw notResp(`a length is ${JSON.stringify(text)}`);
}

const notResp = (why: string): KvStoreError =>
  new KvStoreError("protocol", `The server does not answer as a kvstore does: ${why}. Is the port right?`);
