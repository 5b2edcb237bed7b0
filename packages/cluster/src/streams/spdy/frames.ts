/** Encodes and decodes SPDY/3.1 frames (https://www.chromium.org/spdy/spdy-protocol/spdy-protocol-draft3-1/). Pure. */
import { StreamError } from "../errors.ts";

export type Frame =
  /** `headers` are compressed: see HeaderCodec. */
  | { readonly type: "synStream"; readonly streamId: number; readonly fin: boolean; readonly headers: Buffer }
  | { readonly type: "synReply"; readonly streamId: number; readonly fin: boolean; readonly headers: Buffer }
  | { readonly type: "headers"; readonly streamId: number; readonly fin: boolean; readonly headers: Buffer }
  | { readonly type: "rstStream"; readonly streamId: number; readonly status: number }
  | { readonly type: "settings"; readonly initialWindowBytes?: number }
  | { readonly type: "ping"; readonly id: number }
  | { readonly type: "goAway"; readonly lastStreamId: number; readonly status: number }
  | { readonly type: "windowUpdate"; readonly streamId: number; readonly deltaBytes: number }
  /** A part of a DATA frame, as it was received. `fin` is only set on the last part. */
  | { readonly type: "data"; readonly streamId: number; readonly fin: boolean; readonly data: Buffer }
  /** Unknown types of control frames are skipped, as the specification requires. */
  | { readonly type: "unknown"; readonly code: number };

export const rstStatus = {
  protocolError: 1,
  invalidStream: 2,
  refusedStream: 3,
  cancel: 5,
  flowControlError: 7,
} as const;

const VERSION = 3;
export const FRAME_HEADER_BYTES = 8;
const FIN_FLAG = 1;
/** The id of SETTINGS_INITIAL_WINDOW_SIZE. */
const INITIAL_WINDOW_SETTING = 7;
const frameCodes = {
  synStream: 1,
  synReply: 2,
  rstStream: 3,
  settings: 4,
  ping: 6,
  goAway: 7,
  headers: 8,
  windowUpdate: 9,
} as const;

/** Stream ids and window sizes have 31 bits; the highest bit is reserved. */
const uint31At = (payload: Buffer, offset: number): number => payload.readUInt32BE(offset) & 0x7fffffff;

interface Decoder {
  readonly minBytes: number;
  decode(payload: Buffer, flags: number): Frame;
}

const withHeaders = (type: "synReply" | "headers"): Decoder => ({
  minBytes: 4,
  decode: (payload, flags) => ({
    type,
    streamId: uint31At(payload, 0),
    fin: (flags & FIN_FLAG) !== 0,
    headers: payload.subarray(4),
  }),
});

const decoders: Readonly<Record<number, Decoder>> = {
  [frameCodes.synStream]: {
    minBytes: 10,
    decode: (payload, flags) => ({
      type: "synStream",
      streamId: uint31At(payload, 0),
      fin: (flags & FIN_FLAG) !== 0,
      headers: payload.subarray(10),
    }),
  },
  [frameCodes.synReply]: withHeaders("synReply"),
  [frameCodes.headers]: withHeaders("headers"),
  [frameCodes.rstStream]: {
    minBytes: 8,
    decode: (payload) => ({ type: "rstStream", streamId: uint31At(payload, 0), status: payload.readUInt32BE(4) }),
  },
  [frameCodes.settings]: { minBytes: 4, decode: decodeSettings },
  [frameCodes.ping]: { minBytes: 4, decode: (payload) => ({ type: "ping", id: payload.readUInt32BE(0) }) },
  [frameCodes.goAway]: {
    minBytes: 8,
    decode: (payload) => ({ type: "goAway", lastStreamId: uint31At(payload, 0), status: payload.readUInt32BE(4) }),
  },
  [frameCodes.windowUpdate]: {
    minBytes: 8,
    decode: (payload) => ({
      type: "windowUpdate",
      streamId: uint31At(payload, 0),
      deltaBytes: uint31At(payload, 4),
    }),
  },
};

/** @throws StreamError Protocol */
export function decodeControl(frameType: number, flags: number, payload: Buffer): Frame {
  const decoder = decoders[frameType];
  if (!decoder) return { type: "unknown", code: frameType };
  if (payload.length < decoder.minBytes)
    throw new StreamError("Protocol", `SPDY control frame ${frameType} of ${payload.length} bytes is too short`);
  return decoder.decode(payload, flags);
}

function decodeSettings(payload: Buffer): Frame {
  const count = payload.readUInt32BE(0);
  if (payload.length < 4 + count * 8) throw new StreamError("Protocol", "SPDY SETTINGS frame is shorter than it says");
  for (let entry = 0; entry < count; entry++) {
    const offset = 4 + entry * 8;
    if (payload.readUIntBE(offset + 1, 3) === INITIAL_WINDOW_SETTING)
      return { type: "settings", initialWindowBytes: uint31At(payload, offset + 4) };
  }
  return { type: "settings" };
}

export function checkVersion(word: number): void {
  if ((word & 0x7fff) !== VERSION)
    throw new StreamError("Protocol", `SPDY version ${word & 0x7fff} is not spoken here; expected ${VERSION}`);
}

/** Encodes a frame. `data` must be shorter than 16 MiB. */
export function encodeFrame(frame: Exclude<Frame, { type: "unknown" }>): Buffer {
  switch (frame.type) {
    case "data":
      return Buffer.concat([
        uint32s(frame.streamId, ((frame.fin ? FIN_FLAG : 0) << 24) | frame.data.length),
        frame.data,
      ]);
    case "synStream":
      return encodeControl(frameCodes.synStream, frame.fin, uint32s(frame.streamId, 0), Buffer.alloc(2), frame.headers);
    case "synReply":
    case "headers":
      return encodeControl(frameCodes[frame.type], frame.fin, uint32s(frame.streamId), frame.headers);
    case "rstStream":
    case "goAway":
      return encodeControl(
        frameCodes[frame.type],
        false,
        uint32s(frame.type === "goAway" ? frame.lastStreamId : frame.streamId, frame.status),
      );
    case "settings": {
      const size = frame.initialWindowBytes;
      return encodeControl(
        frameCodes.settings,
        false,
        size === undefined ? uint32s(0) : uint32s(1, INITIAL_WINDOW_SETTING, size),
      );
    }
    case "ping":
      return encodeControl(frameCodes.ping, false, uint32s(frame.id));
    case "windowUpdate":
      return encodeControl(frameCodes.windowUpdate, false, uint32s(frame.streamId, frame.deltaBytes));
  }
}

function encodeControl(type: number, fin: boolean, ...parts: Buffer[]): Buffer {
  const length = parts.reduce((sum, part) => sum + part.length, 0);
  // The header: control bit (1), version (15), type (16), flags (8), length (24 bits).
  return Buffer.concat([uint32s((0x8000 | VERSION) * 0x10000 + type, ((fin ? FIN_FLAG : 0) << 24) | length), ...parts]);
}

function uint32s(...values: number[]): Buffer {
  const bytes = Buffer.alloc(values.length * 4);
  values.forEach((value, index) => {
    bytes.writeUInt32BE(value >>> 0, index * 4);
  });
  return bytes;
}
