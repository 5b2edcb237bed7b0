/**
 * `mezod config`: does the same as `mezod toml` for the node's own files, with the syntax that scripts for mezod use.
 */
import { existsSync } from "node:fs";
import type { Command } from "commander";
import { MezoError } from "../errors.ts";
import { createFile, readText, replaceFile } from "../files.ts";
import { withValue } from "../toml/edit.ts";
import { FILE_NAMES, type FileName } from "../toml/keys.ts";
import { flatKeys } from "../toml/parse.ts";
import { fileText, tomlOf } from "../toml/write.ts";
import type { CommandContext } from "./shared.ts";
import { parseSetting, valueAt } from "./toml-values.ts";

export function addConfigCommands(program: Command, { print, home }: CommandContext): void {
  const config = program.command("config").description("read and change the node's own files: app, client and config");
  config
    .command("get <file> <section.key>")
    .description("print a value, as in: config get client chain-id")
    .action(async (file: string, key: string) => {
      const name = nameOf(file);
      print(tomlOf(valueAt(flatKeys(await readText(home().config(name)), name), key, name)));
    });
  config
    .command("set <file> <section.key> <value>")
    .description("change a value, as in: config set client chain-id mezo_31611-1; creates a missing file")
    .action(async (file: string, key: string, text: string) => {
      const name = nameOf(file);
      const value = parseSetting(key, text, name);
      const path = home().config(name);
      if (!existsSync(path)) await createFile(path, fileText(name));
      await replaceFile(path, withValue(await readText(path), key, value, name));
    });
  config
    .command("home")
    .description("the node's home folder")
    .action(() => print(home().dir));
}

function nameOf(file: string): FileName {
  const name = FILE_NAMES.find((known) => known === file || known === `${file}.toml`);
  if (name) return name;
  throw new MezoError("usage", `There is no file ${file.slice(0, 50)}: name app, client or config.`);
}
