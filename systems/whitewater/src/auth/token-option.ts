/**
 * Parses `--auth-token`, which is written as for etcd: `simple`, or
 * `jwt,sign-method=RS256,priv-key=FILE,pub-key=FILE,ttl=10m`.
 */
import { parseDurationMs } from "@coracle/base/duration";
import { WhitewaterError } from "../errors.ts";

export interface JwtOptions {
  /** The name that JWT uses, such as RS256. */
  readonly signMethod: string;
  readonly privateKeyFile: string | undefined;
  readonly publicKeyFile: string | undefined;
  readonly ttlMs: number;
}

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
    ttlMs: parseTtlMs(values.get("ttl") ?? DEFAULT_TTL),
  };
}

function parseTtlMs(text: string): number {
  const ms = parseDurationMs(text);
  if (!ms) throw invalidOption(`ttl="${text}" is not a duration, as 10m is`);
  return ms;
}
