/**
 * Responses that are too large to be encoded at once. They are encoded in chunks as fast as their client reads, between
 * other work.
 */
import type { Kv } from "../kv/types.ts";
import type { LazyDraft, LazyList } from "../proto/chunked.ts";
import type { Message } from "../proto/message.ts";

export class LargeResponse {
  readonly type: Message<unknown>;
  /** Usually one. */
  readonly messages: LazyList<object>;
  /** Keeps the store from freeing the revisions that the response's lists refer to. */
  readonly pinRevisions: Kv["pinRevisions"];
  /** Memory that it takes besides those revisions. */
  readonly chargedBytes: number;

  private constructor(
    type: Message<unknown>,
    messages: LazyList<object>,
    pinRevisions: Kv["pinRevisions"],
    rows: number,
  ) {
    this.type = type;
    this.messages = messages;
    this.pinRevisions = pinRevisions;
    this.chargedBytes = MAX_SMALL_BYTES + rows * ROW_BYTES;
  }

  /** `rows` is the number of items in its lists. */
  static of<T>(
    type: Message<T>,
    messages: LazyList<LazyDraft<T>>,
    { pinRevisions }: Pick<Kv, "pinRevisions">,
    rows: number,
  ): LargeResponse {
    return new LargeResponse(type as Message<unknown>, messages as LazyList<object>, pinRevisions, rows);
  }
}

/** Up to these sizes, an answer is encoded at once. */
export const MAX_SMALL_ROWS = 1024;
export const MAX_SMALL_BYTES = 2 * 1024 * 1024;
/**
 * Memory charged per key-value pair. Each is only a reference, but that is in the heap, which is scarcer than buffers.
 */
const ROW_BYTES = 32;
