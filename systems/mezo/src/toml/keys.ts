/**
 * All keys of app.toml, client.toml and config.toml in one table. It is used to read and write files, for the
 * environment, and for `mezod toml`.
 */
import { editDistance } from "@coracle/base/cli";
import { APP_KEYS } from "./app-keys.ts";
import { CLIENT_KEYS } from "./client-keys.ts";
import { CONFIG_KEYS } from "./config-keys.ts";
import type { SettingSpec, SettingSpecs, ValuesOf } from "./spec.ts";

export const FILES = { "app.toml": APP_KEYS, "client.toml": CLIENT_KEYS, "config.toml": CONFIG_KEYS } as const;
export type FileName = keyof typeof FILES;
export const FILE_NAMES = Object.keys(FILES) as readonly FileName[];

/** Each key exists in only one file (a test checks that), so its name is enough to find it. */
const ALL = { ...APP_KEYS, ...CLIENT_KEYS, ...CONFIG_KEYS } as const;
export type Settings = ValuesOf<typeof ALL>;

const specs: ReadonlyMap<string, SettingSpec<unknown>> = new Map(Object.entries(ALL satisfies SettingSpecs));

export const specOf = (key: string): SettingSpec<unknown> | undefined => specs.get(key);
export const allSpecs = (): Iterable<[string, SettingSpec<unknown>]> => specs;

/**
 * Returns " (did you mean X?)" with the known key that is most similar to `key`, or an empty string if none is similar.
 */
export function suggestion(key: string, known: Iterable<string> = specs.keys()): string {
  if (key.length > 100) return "";
  let best: { readonly name: string; readonly distance: number } | undefined;
  for (const name of known) {
    const distance = Math.min(editDistance(key, name), lastPart(key) === lastPart(name) ? 3 : Number.POSITIVE_INFINITY);
    if (distance < (best?.distance ?? Math.max(4, key.length / 3))) best = { name, distance };
  }
  return best ? ` (did you mean ${best.name}?)` : "";
}

/** Compare the last part too, because people often forget the section: `gas-cap` means `json-rpc.gas-cap`. */
const lastPart = (key: string): string => key.slice(key.lastIndexOf(".") + 1);
