/** Writes app.toml, client.toml and config.toml with their defaults and a comment for every key. */

import { FILES, type FileName } from "./keys.ts";
import type { SettingSpec, TomlValue } from "./spec.ts";

/** Formats a value as TOML. Strings can be written as JSON, because TOML reads all JSON strings. */
export function tomlOf(value: TomlValue | object): string {
  if (typeof value === "string") return JSON.stringify(value).replaceAll("\u007f", "\\u007f");
  if (typeof value !== "object") return String(value);
  if (Array.isArray(value)) return `[${value.map(tomlOf).join(", ")}]`;
  if (value instanceof Date) return value.toISOString();
  const pairs = Object.entries(value).map(([key, item]) => `${tomlOf(key)} = ${tomlOf(item)}`);
  return `{ ${pairs.join(", ")} }`;
}

/** Returns the whole file. `changes` replace defaults. */
export function fileText(file: FileName, changes: Readonly<Record<string, TomlValue>> = {}): string {
  const lines = [
    `# ${file} of mezod. Every key is also a variable: MEZOD_, then the key in capitals with _ for . and -`,
  ];
  let section = "";
  for (const [key, spec] of Object.entries<SettingSpec<unknown>>(FILES[file])) {
    const lastDot = key.lastIndexOf(".");
    const keySection = key.slice(0, Math.max(lastDot, 0));
    if (keySection !== section) {
      lines.push("", `[${keySection}]`);
      section = keySection;
    }
    const about = spec.isUsed ? spec.about : `Without effect. ${spec.about}`;
    lines.push("", `# ${about}`, `${key.slice(lastDot + 1)} = ${tomlOf(changes[key] ?? spec.default)}`);
  }
  return `${lines.join("\n")}\n`;
}
