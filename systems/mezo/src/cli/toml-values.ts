/** Reads and sets values by key for `mezod toml` and `mezod config`. */
import { MezoError } from "../errors.ts";
import { FILE_NAMES, FILES } from "../toml/keys.ts";
import { knownSpec } from "../toml/read.ts";
import { refusal, type TomlValue } from "../toml/spec.ts";
import { tomlOf } from "../toml/write.ts";

/** Throws MezoError `missing` with the key's default, or `config` with the most similar known key. */
export function valueAt(found: ReadonlyMap<string, TomlValue>, key: string, file: string): TomlValue {
  const value = found.get(key);
  if (value !== undefined) return value;
  const spec = knownSpec(key);
  throw new MezoError("missing", `${key} is not in ${file}; its default is ${tomlOf(spec.default)}`);
}

/**
 * Converts `text` to the type of this key. Throws MezoError `config` if a node would refuse the value or the key in
 * `file`.
 */
export function parseSetting(key: string, text: string, file: string): TomlValue {
  const spec = knownSpec(key);
  const expectedFile = FILE_NAMES.find((name) => Object.hasOwn(FILES[name], key));
  // Other file names are allowed, because people edit copies.
  if (expectedFile !== file && FILE_NAMES.some((name) => name === file))
    throw new MezoError("config", `${key} belongs in ${expectedFile}, not in ${file}`);
  const value = spec.fromText(text);
  if (value === undefined || spec.read(value) === undefined) throw refusal(key, spec, text);
  return value;
}
