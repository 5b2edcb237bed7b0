/**
 * Responses that are too large to be encoded at once. They are encoded in chunks as fast as their client reads, between
 * other work.
 */
import type { Kv } from "../kv/types.ts";
import type { Message } from "../proto/message.ts";
import type { List, LongDraft } from "../proto/pieces.ts";

export class Long {
  readonly type: Message<unknown>;
  /** Usually one. */
  readonly messages: List<object>;
  /** Its lists refer to the store's revisions, which can't be freed while they do. */
  readonly hold: Kv["hold"];
  /** Memory that it takes besides those revisions. */
  readonly keptBytes: number;

  private constructor(type: Message<unknown>, messages: List<object>, hold: Kv["hold"], rows: number) {
    this.type = type;
    this.messages = messages;
    this.hold = hold;
    this.keptBytes = SHORT_BYTES + rows * ROW_BYTES;
  }

  /** `rows` is the number of items in its lists. */
  static of<T>(type: Message<T>, messages: List<LongDraft<T>>, { hold }: Pick<Kv, "hold">, rows: number): Long {
    return new Long(type as Message<unknown>, messages as List<object>, hold, rows);
  }
}

/** Up to these sizes, an answer is encoded at once. */
export const SHORT_ROWS = 1024;
export const SHORT_BYTES = 2 * 1024 * 1024;
/** A row is only a reference. It counts as more, because references are in the heap, which is scarcer than buffers. */
const ROW_BYTES = 32;
