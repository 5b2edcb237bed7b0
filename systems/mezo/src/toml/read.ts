/**
 * Reads app.toml, client.toml, config.toml and the environment into typed settings. If there are mistakes, throws one
 * error that lists them all.
 */

import { join } from "node:path";
import { readText } from "@coracle/base/text";
import { codeOf, listMistakes, MezoError } from "../errors.ts";
import { environmentValues } from "./environment.ts";
import { allSpecs, FILE_NAMES, FILES, type FileName, type Settings, specOf, suggestion } from "./keys.ts";
import { flatKeys } from "./parse.ts";
import { refusal, type SettingSpec, type TomlValue } from "./spec.ts";

export interface ReadSettings {
  readonly settings: Settings;
  /** Warnings for the log, without duplicates: keys that have no effect here, and unknown variables. */
  readonly warnings: readonly string[];
}

type Environment = Readonly<Record<string, string | undefined>>;

/**
 * Reads the settings of the node whose home folder is `home`. A missing file counts as empty. The environment overrides
 * the files. Rejects with MezoError `config` for unknown keys and wrong values.
 */
export async function readSettings(home: string, env: Environment = process.env): Promise<ReadSettings> {
  const texts = new Map<FileName, string>();
  for (const name of FILE_NAMES) texts.set(name, await contentOf(join(home, "config", name)));
  return settingsOf(texts, env);
}

/** Does the same with texts instead of files. */
export function settingsOf(texts: ReadonlyMap<FileName, string>, env: Environment = {}): ReadSettings {
  const mistakes: string[] = [];
  const given = new Map<string, TomlValue>();
  const withoutEffect: string[] = [];
  for (const [file, text] of texts) {
    for (const [key, value] of flatKeys(text, file)) {
      const spec = specIn(file, key);
      if (typeof spec === "string") mistakes.push(spec);
      else {
        given.set(key, value);
        if (!spec.isUsed && !isDefault(spec, value)) withoutEffect.push(key);
      }
    }
  }
  const fromEnvironment = environmentValues(env);
  for (const [key, value] of fromEnvironment.values) given.set(key, value);
  const settings = valuesOf(given, [...mistakes, ...fromEnvironment.mistakes]);
  const unusedKeys = withoutEffect.length === 0 ? [] : [`without effect here: ${withoutEffect.join(", ")}`];
  return { settings, warnings: [...unusedKeys, ...fromEnvironment.warnings] };
}

function specIn(file: FileName, key: string): SettingSpec<unknown> | string {
  const specs: Readonly<Record<string, SettingSpec<unknown>>> = FILES[file];
  if (Object.hasOwn(specs, key)) return specs[key] as SettingSpec<unknown>;
  const expectedFile = FILE_NAMES.find((name) => Object.hasOwn(FILES[name], key));
  if (expectedFile) return `${file}: ${key} belongs in ${expectedFile}`;
  return `${file}: unknown key ${key.slice(0, 100)}${suggestion(key, Object.keys(specs))}`;
}

function valuesOf(given: ReadonlyMap<string, TomlValue>, mistakes: string[]): Settings {
  const settings: Record<string, unknown> = {};
  for (const [key, spec] of allSpecs()) {
    const value = given.get(key) ?? spec.default;
    settings[key] = spec.read(value);
    if (settings[key] === undefined) mistakes.push(refusal(key, spec, value).message);
  }
  if (mistakes.length === 0) return settings as Settings;
  throw new MezoError("config", `The settings can't be used:${listMistakes(mistakes)}`);
}

/** Don't warn about keys with their default value, because every file that mezod writes contains them. */
const isDefault = (spec: SettingSpec<unknown>, value: TomlValue): boolean =>
  JSON.stringify(spec.read(value)) === JSON.stringify(spec.read(spec.default));

async function contentOf(path: string): Promise<string> {
  try {
    return await readText(path);
  } catch (error) {
    if (codeOf(error) === "ENOENT") return "";
    throw new MezoError("config", `${path} can't be read (${codeOf(error)})`, { cause: error });
  }
}

/** Returns the spec of a key that a user named. Throws MezoError `config` with the most similar known key. */
export function knownSpec(key: string): SettingSpec<unknown> {
  const spec = specOf(key);
  if (spec) return spec;
  throw new MezoError("config", `mezod knows no key ${key.slice(0, 100)}${suggestion(key)}`);
}
