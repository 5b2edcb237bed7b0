import type { Chunks } from "./types.ts";

const FIRST_PART_BYTES = 8 << 20;
/** S3 allows 10,000 parts, and a backup's size is not known in advance. Growing like this, they hold 430 GiB. */
const PARTS_OF_ONE_SIZE = 1000;

export interface Part {
  /** From 1. */
  readonly number: number;
  readonly bytes: Buffer;
  readonly isLast: boolean;
}

/** Cuts content into the parts of a multipart upload. Only empty content has an empty part. */
export async function* partsOf(content: Chunks): AsyncGenerator<Part> {
  let pending: Uint8Array[] = [];
  let room = FIRST_PART_BYTES;
  let number = 1;
  for await (let chunk of content) {
    while (chunk.length > room) {
      const bytes = Buffer.concat([...pending, chunk.subarray(0, room)]);
      pending = [];
      chunk = chunk.subarray(room);
      yield { number: number++, bytes, isLast: false };
      room = FIRST_PART_BYTES * Math.ceil(number / PARTS_OF_ONE_SIZE);
    }
    pending.push(chunk);
    room -= chunk.length;
  }
  yield { number, bytes: Buffer.concat(pending), isLast: true };
}
