/** Changes single values in the text of a TOML file. Comments, order and spacing are kept. */
import { MezoError } from "../errors.ts";
import { flatKeys } from "./parse.ts";
import { scan } from "./scan.ts";
import type { TomlValue } from "./spec.ts";
import { tomlOf } from "./write.ts";

/**
 * Returns the text with `key` set to `value`. A new key is added at the end of its section. Throws MezoError `config`.
 */
export function withValue(text: string, key: string, value: TomlValue, file: string): string {
  // Parse the text first, because the scanner below requires valid TOML.
  const before = flatKeys(text, file);
  const changed = setValue(text, key, tomlOf(value));
  const after = flatKeys(changed, file);
  // If the file has an unusual structure, refuse the change instead of damaging it: all other keys must stay the same.
  const areOthersUnchanged = [...before.keys(), ...after.keys()].every((name) =>
    isSameValue(after.get(name), name === key ? value : before.get(name)),
  );
  if (areOthersUnchanged && after.has(key)) return changed;
  throw new MezoError(
    "config",
    `${key} can't be set in ${file}, which is written in an unusual way. Change it by hand.`,
  );
}

function setValue(text: string, key: string, value: string): string {
  const { values, sections } = scan(text);
  const old = values.get(key);
  if (old) return text.slice(0, old.start) + value + text.slice(old.end);
  const lastDot = key.lastIndexOf(".");
  const line = `${key.slice(lastDot + 1)} = ${value}\n`;
  const section = key.slice(0, Math.max(lastDot, 0));
  const end = sections.get(section);
  if (end === undefined) return `${text}${text === "" || text.endsWith("\n") ? "" : "\n"}\n[${section}]\n${line}`;
  const head = text.slice(0, end);
  return `${head}${head === "" || head.endsWith("\n") ? "" : "\n"}${line}${text.slice(end)}`;
}

const isSameValue = (a: TomlValue | undefined, b: TomlValue | undefined): boolean =>
  a === b || (a !== undefined && b !== undefined && tomlOf(a) === tomlOf(b));
