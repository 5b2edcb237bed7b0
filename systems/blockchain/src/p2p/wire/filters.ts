/** Encodes the messages for block filters (BIP 157). */
import { LIMITS } from "../limits.ts";
import type { Codec } from "./codec.ts";
import type { Bodies, FilterRangeBody } from "./types.ts";

/** Leaves room for fields that later versions append. */
const REQUEST_BYTES = 1024;

export const filterRange: Codec<FilterRangeBody> = {
  maxBytes: REQUEST_BYTES,
  read: (reader) => ({ type: reader.u8(), start: reader.u32(), stop: reader.hash() }),
  write: (writer, { type, start, stop }) => void writer.u8(type).u32(start).bytes(stop),
};

export const cfilter: Codec<Bodies["cfilter"]> = {
  maxBytes: LIMITS.payloadBytes,
  read: (reader) => ({ type: reader.u8(), block: reader.hash(), filter: reader.varBytes() }),
  write: (writer, { type, block, filter }) => void writer.u8(type).bytes(block).varBytes(filter),
};

export const cfheaders: Codec<Bodies["cfheaders"]> = {
  maxBytes: LIMITS.payloadBytes,
  read: (reader) => ({
    type: reader.u8(),
    stop: reader.hash(),
    previous: reader.hash(),
    hashes: reader.list(32, () => reader.hash()),
  }),
  write: (writer, { type, stop, previous, hashes }) =>
    void writer
      .u8(type)
      .bytes(stop)
      .bytes(previous)
      .list(hashes, (hash) => writer.bytes(hash)),
};

export const getcfcheckpt: Codec<Bodies["getcfcheckpt"]> = {
  maxBytes: REQUEST_BYTES,
  read: (reader) => ({ type: reader.u8(), stop: reader.hash() }),
  write: (writer, { type, stop }) => void writer.u8(type).bytes(stop),
};

export const cfcheckpt: Codec<Bodies["cfcheckpt"]> = {
  maxBytes: LIMITS.payloadBytes,
  read: (reader) => ({ type: reader.u8(), stop: reader.hash(), headers: reader.list(32, () => reader.hash()) }),
  write: (writer, { type, stop, headers }) =>
    void writer
      .u8(type)
      .bytes(stop)
      .list(headers, (header) => writer.bytes(header)),
};
