/** `mezod toml`: reads, changes and checks app.toml, client.toml and config.toml. */
import { existsSync } from "node:fs";
import { basename } from "node:path";
import type { Command } from "commander";
import { MezoError } from "../errors.ts";
import { readText, replaceFile } from "../files.ts";
import { withValue } from "../toml/edit.ts";
import { FILE_NAMES } from "../toml/keys.ts";
import { flatKeys } from "../toml/parse.ts";
import { readSettings } from "../toml/read.ts";
import { tomlOf } from "../toml/write.ts";
import { type CommandContext, collectRepeated } from "./shared.ts";
import { parseSetting, valueAt } from "./toml-values.ts";

interface GetOptions {
  readonly value?: readonly string[];
  readonly all?: boolean;
  readonly printKey?: boolean;
}

interface SetOptions {
  readonly value?: readonly string[];
  readonly stdout?: boolean;
}

export function addTomlCommands(program: Command, { print, home }: CommandContext): void {
  const toml = program.command("toml").description("read and change app.toml, client.toml and config.toml");
  toml
    .command("get <file>")
    .description("print values of a file")
    .option("-v, --value <section.key>", "the key; may be repeated", collectRepeated)
    .option("-a, --all", "all values")
    .option("-p, --print-key", "print the key before each value")
    .action(async (file: string, { value: keys = [], all = false, printKey = false }: GetOptions) => {
      const found = flatKeys(await readText(file), basename(file));
      for (const key of all ? found.keys() : required(keys)) {
        print(`${printKey || all ? `${key} = ` : ""}${tomlOf(valueAt(found, key, basename(file)))}`);
      }
    });
  toml
    .command("set <file>")
    .description("change values of a file, and keep its comments and order")
    .option("-v, --value <section.key=value>", "the new value; may be repeated", collectRepeated)
    .option("--stdout", "print the changed file instead of writing it")
    .action(async (file: string, { value: pairs = [], stdout = false }: SetOptions) => {
      let text = await readText(file);
      for (const pair of required(pairs)) {
        const [key, value] = splitKeyValue(pair);
        text = withValue(text, key, parseSetting(key, value, basename(file)), basename(file));
      }
      if (stdout) print(text.trimEnd());
      else await replaceFile(file, text);
    });
  toml
    .command("check")
    .description(
      "read the node's three files and the environment, and report settings that are wrong or have no effect",
    )
    .action(async () => {
      const { warnings } = await readSettings(home().dir);
      const absent = FILE_NAMES.filter((name) => !existsSync(home().config(name)));
      for (const name of absent) print(`${home().config(name)} is not there: its defaults hold`);
      for (const warning of warnings) print(warning);
      print(`The settings in ${home().dir} can be used.`);
    });
}

function required(values: readonly string[]): readonly string[] {
  if (values.length > 0) return values;
  throw new MezoError("usage", "Which key? Name it with -v, such as -v json-rpc.gas-cap");
}

function splitKeyValue(pair: string): readonly [string, string] {
  const at = pair.indexOf("=");
  if (at < 1) throw new MezoError("usage", "A value is given as -v section.key=value");
  return [pair.slice(0, at).trim(), pair.slice(at + 1)];
}
