/**
 * Parses `--auth-token`, which is written as for etcd: `simple`, or
 * `jwt,sign-method=RS256,priv-key=FILE,pub-key=FILE,ttl=10m`.
 */
import { WhitewaterError } from "../errors.ts";

export interface JwtOptions {
  /** The name that JWT uses, such as RS256. */
  readonly signMethod: string;
  readonly privateKeyFile: string | undefined;
  readonly publicKeyFile: string | undefined;
  readonly ttlMs: number;
}

const unitsMs: Readonly<Record<string, number>> = { ms: 1, s: 1000, m: 60_000, h: 3_600_000 };
const optionNames = ["sign-method", "priv-key", "pub-key", "ttl"];
const DEFAULT_TTL = "5m";

const invalidOption = (why: string): WhitewaterError => new WhitewaterError("config", `--auth-token: ${why}`);

/** Returns undefined for simple tokens. Throws WhitewaterError `config`. */
export function parseTokenOption(text: string): JwtOptions | undefined {
  const [type, ...rest] = text.split(",");
  if (type === "simple" && rest.length === 0) return undefined;
  if (type !== "jwt") throw invalidOption(`expected simple or jwt,..., got "${text}"`);
  const values = new Map<string, string>();
  for (const pair of rest) {
    const [name = "", value = "", ...more] = pair.split("=");
    if (!optionNames.includes(name) || value === "" || more.length > 0 || values.has(name))
      throw invalidOption(
        `"${pair}" is not understood; once each: ${optionNames.map((each) => `${each}=...`).join(",")}`,
      );
    values.set(name, value);
  }
  return {
    signMethod: values.get("sign-method") ?? "",
    privateKeyFile: values.get("priv-key"),
    publicKeyFile: values.get("pub-key"),
    ttlMs: durationMs(values.get("ttl") ?? DEFAULT_TTL),
  };
}

/** Parses a duration as Go writes it: 90s, 1h30m. */
function durationMs(text: string): number {
  const parts = [...text.matchAll(/(\d+(?:\.\d+)?)(ms|s|m|h)/g)];
  const sum = parts.reduce((ms, [, digits, unit]) => ms + Number(digits) * (unitsMs[unit ?? ""] ?? 0), 0);
  if (parts.map(([part]) => part).join("") !== text || sum <= 0)
    throw invalidOption(`ttl="${text}" is not a duration, as 10m is`);
  return sum;
}
