import { columns } from "@coracle/base/cli";
import { envName, flagName } from "./names.ts";
import type { ConfigSpec, Setting } from "./types.ts";

/** Describes the settings as lines of help: flag, type, environment variable, meaning, default. */
export function describeConfig(spec: ConfigSpec): string {
  const rows = Object.entries(spec).map(([key, setting]) => row(key, setting));
  return columns(rows, { indent: "  " });
}

function row(key: string, setting: Setting<unknown>): [string, string, string] {
  const env = setting.env ?? envName(key);
  const value = setting.placeholder ?? (setting.type === "boolean" ? "" : `<${setting.type}>`);
  const flag = setting.secret ? "" : `${flagName(key)} ${value}`.trimEnd();
  const shown = setting.default === "default" ? '"default"' : setting.default;
  const note = setting.required ? " (required)" : setting.default === undefined ? "" : ` (default ${shown})`;
  return [flag, setting.secret ? `${env} or ${env}_FILE` : env, setting.help + note];
}
