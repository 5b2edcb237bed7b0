/** Formats a time as Kubernetes writes `Time`: RFC 3339 in whole seconds. */
export const timestamp = (ms: number) => new Date(ms).toISOString().replace(/\.\d+Z$/, "Z");

/** Formats a time as Kubernetes writes `MicroTime`: RFC 3339 with six fractional digits. */
export const microTimestamp = (ms: number) => new Date(ms).toISOString().replace("Z", "000Z");

/** Milliseconds since the epoch, or `undefined` if there is no time. */
export const parseTime = (time: string | undefined) => (time === undefined ? undefined : Date.parse(time));

export const SECOND_MS = 1000;
