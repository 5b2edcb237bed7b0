/** Durations in Go's format, which Kubernetes, etcd, geth and CometBFT all use. */

const UNIT_MS = { ns: 1e-6, us: 1e-3, µs: 1e-3, ms: 1, s: 1000, m: 60_000, h: 3_600_000 };
const PART = /(\d+(?:\.\d*)?|\.\d+)(ns|us|µs|ms|s|m|h)/gy;
const MAX_LENGTH = 100;

/** Parses a duration without a sign, such as `1h2m3.5s`, into milliseconds. Only 0 needs no unit. Undefined if invalid. */
export function parseDurationMs(text: string): number | undefined {
  if (text === "0") return 0;
  if (text === "" || text.length > MAX_LENGTH) return undefined;
  const parts = [...text.matchAll(PART)];
  if (parts.map(([part]) => part).join("") !== text) return undefined;
  return parts.reduce((sum, [, amount, unit]) => sum + Number(amount) * UNIT_MS[unit as keyof typeof UNIT_MS], 0);
}
