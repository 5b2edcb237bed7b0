/**
 * Reads settings from environment variables. `MEZOD_JSON_RPC_GAS_CAP` sets `json-rpc.gas-cap`: the name is the key in
 * upper case, with `_` for every other character.
 */

import { allSpecs, suggestion } from "./keys.ts";
import { refusal, type SettingSpec, type TomlValue } from "./spec.ts";

const PREFIX = "MEZOD_";

export const variableOf = (key: string): string => PREFIX + key.toUpperCase().replaceAll(/[.-]/g, "_");

const byVariable: ReadonlyMap<string, readonly [string, SettingSpec<unknown>]> = new Map(
  [...allSpecs()].map(([key, spec]) => [variableOf(key), [key, spec]]),
);

/** Variables with the same prefix that do not set keys: flags of commands, and variables of container images. */
const OTHERS =
  /^MEZOD_(HOME|TESTNET_ETHEREUM|ETHEREUM_NODE_ADDRESS|ETHEREUM_SIDECAR_SERVER_\w+|CUSTOM_CONF_\w+|PORT|SERVICE_\w+|PORT_\w+)$/;

interface EnvironmentValues {
  readonly values: ReadonlyMap<string, TomlValue>;
  readonly mistakes: readonly string[];
  readonly warnings: readonly string[];
}

/**
 * Empty variables are ignored. Unknown ones only cause a warning, because Kubernetes sets variables for Services of any
 * name.
 */
export function environmentValues(env: Readonly<Record<string, string | undefined>>): EnvironmentValues {
  const values = new Map<string, TomlValue>();
  const mistakes: string[] = [];
  const warnings: string[] = [];
  for (const [name, text] of Object.entries(env)) {
    if (!name.startsWith(PREFIX) || !text || OTHERS.test(name)) continue;
    const [key, spec] = byVariable.get(name) ?? [];
    if (key === undefined || spec === undefined) {
      warnings.push(`${name.slice(0, 100)} stands for no key${suggestion(name, byVariable.keys())}`);
      continue;
    }
    const value = spec.fromText(text);
    if (value === undefined) mistakes.push(refusal(name, spec, text).message);
    else values.set(key, value);
  }
  return { values, mistakes, warnings };
}

/** Whether the operator wants what is readable of a damaged last copy. */
export const ignoresDamage = (): boolean => process.env.IGNORE_DAMAGE === "true";

/** Whether `pruning` or a restore may delete an archive's old states, which no backup has. */
export const deletesArchive = (): boolean => process.env.ARCHIVE === "false";
