/** The HTTP/2 settings that we send to a client at the start, and those that it sends. */
import { DEFAULT_WINDOW, frame, frameType, numberFrame, setting } from "./frames.ts";
import type { Http2Limits } from "./limits.ts";

/** How many bytes a client may send before we have processed them: for one call, and for all calls. */
export const CALL_WINDOW: number = 1024 * 1024;
export const CONNECTION_WINDOW: number = 8 * 1024 * 1024;

export function serverPreface(limits: Http2Limits): Buffer {
  const settings = [
    [setting.maxStreams, limits.maxStreams],
    [setting.initialWindow, CALL_WINDOW],
    [setting.maxHeaderList, limits.maxHeaderBytes],
  ] as const;
  // Each setting takes six bytes: two for its id, and four for its value.
  const payload = Buffer.alloc(settings.length * 6);
  for (const [at, [name, value]] of settings.entries()) {
    payload.writeUInt16BE(name, at * 6);
    payload.writeUInt32BE(value, at * 6 + 2);
  }
  const windowUpdate = numberFrame(frameType.windowUpdate, 0, CONNECTION_WINDOW - DEFAULT_WINDOW);
  return Buffer.concat([frame(frameType.settings, 0, 0, payload), windowUpdate]);
}

/**
 * Returns the initial window for calls, if the client sets it. Its other settings don't matter, because we never send
 * larger frames or headers than every client must accept, and use no header table.
 */
export function initialWindowOf(payload: Buffer): number | undefined {
  let window: number | undefined;
  for (let at = 0; at < payload.length; at += 6)
    if (payload.readUInt16BE(at) === setting.initialWindow) window = payload.readUInt32BE(at + 2);
  return window;
}
