/** Parses a TOML file into flat keys. */
import { parse } from "smol-toml";
import { MezoError, messageOf } from "../errors.ts";
import type { TomlValue } from "./spec.ts";

/** Mezod's files have some 20 KB. */
const MAX_BYTES = 1024 * 1024;
const MAX_DEPTH = 8;

/** Returns values by `section.key`. Throws MezoError `config` with `file` and the line. */
export function flatKeys(text: string, file: string): ReadonlyMap<string, TomlValue> {
  if (text.length > MAX_BYTES)
    throw new MezoError("config", `${file} has more than ${MAX_BYTES} bytes, which is too much for settings`);
  const found = new Map<string, TomlValue>();
  const visit = (table: object, prefix: string, depth: number): void => {
    if (depth > MAX_DEPTH) throw new MezoError("config", `${file}: ${prefix} is nested too deeply`);
    for (const [name, value] of Object.entries(table)) {
      if (isTable(value)) visit(value, `${prefix}${name}.`, depth + 1);
      else found.set(prefix + name, value as TomlValue);
    }
  };
  visit(parseToml(text, file), "", 0);
  return found;
}

const isTable = (value: unknown): value is object =>
  typeof value === "object" && value !== null && !Array.isArray(value) && !(value instanceof Date);

function parseToml(text: string, file: string): object {
  try {
    return parse(text);
  } catch (error) {
    throw new MezoError("config", `${file} is not valid TOML: ${messageOf(error)}`, { cause: error });
  }
}
