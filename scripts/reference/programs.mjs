/** Generates the pages of docs/reference on each program's commands and settings, from its `--help`. */
import { execFileSync } from "node:child_process";
import { createRequire } from "node:module";
import { homedir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { code, exported, prose, root, table } from "./tables.mjs";

const { Command } = createRequire(join(root, "packages/cli/package.json"))("commander");

export const PROGRAMS = {
  coracle: [() => commands("packages/cli/bin/coracle.js")],
  kvstore: [() => settings("kvstore", "server"), () => commands("systems/kvstore/bin/kvstore.js")],
  whitewater: [() => settings("whitewater", "server"), () => commands("systems/whitewater/bin/whitewater.js")],
  blockchain: [
    () => settings("blockchain", "node"),
    () => commands("systems/blockchain/bin/blockchain.js"),
    () => plainHelp("bitcoind", "systems/blockchain/bin/bitcoind.js", "-help"),
  ],
  mezo: [mezoSettings, () => commands("systems/mezo/bin/mezod.js")],
  mojave: ["sequencer", "node", "prover", "signer"].map(
    (name) => () => commands(`systems/mojave/bin/mojave-${name}.js`),
  ),
  evm: [() => plainHelp("The development chain", "packages/evm/bin/evm.js", "--help")],
};

export async function programs(name) {
  const sections = [];
  for (const part of PROGRAMS[name]) sections.push(...(await part()));
  return sections;
}

const output = (file, ...args) => execFileSync(process.execPath, [join(root, file), ...args], { encoding: "utf8" });

const plainHelp = (title, file, flag) => [`## ${title}`, `\`\`\`text\n${output(file, flag).trim()}\n\`\`\``];

/** A server's help has a line for each setting: its flag (secrets have none), its variable and its meaning. */
function settings(system, command) {
  const help = output(`systems/${system}/bin/${system}.js`, command, "--help");
  const rows = [...help.matchAll(/^ {2}(--\S+(?: <.*?>)?)? +([A-Z][A-Z0-9_]*(?: or \w+)?) {2,}(.*)$/gm)];
  if (rows.length === 0) throw new Error(`The help of ${system} ${command} has no settings in the expected form.`);
  return [
    "## Settings",
    `Of \`${system} ${command}\`. Each is an environment variable or a flag. Secrets have no flag, because others can read command lines.`,
    table(
      ["variable", "flag", "meaning"],
      rows.map(([, flag = "", variable, meaning]) => [
        variable.split(" or ").map(code).join(" or "),
        code(flag),
        meaning.replace(" (default )", ""),
      ]),
    ),
  ];
}

async function mezoSettings() {
  const files = Object.entries(await exported("systems/mezo", "FILES", "toml"));
  const shown = (value) => code(JSON.stringify(value, (_, part) => (typeof part === "bigint" ? String(part) : part)));
  return [
    "## Settings",
    ...files.flatMap(([name, keys]) => {
      const used = Object.entries(keys).filter(([, row]) => row.isUsed);
      const unused = Object.keys(keys).filter((key) => !keys[key].isUsed);
      return [
        `### ${name}`,
        table(
          ["key", "default", "meaning"],
          used.map(([key, row]) => [code(key), shown(row.default), row.about]),
        ),
        unused.length > 0 &&
          `Accepted without effect, so that mezod's files work unchanged: ${unused.map(code).join(", ")}.`,
      ];
    }),
  ];
}

/** Loads a program and takes its tree of commands instead of running it. That spares a process for each. */
async function commands(file) {
  let program;
  Command.prototype.parseAsync = async function () {
    program = this;
  };
  process.argv = [process.execPath, file, "--help"];
  await import(pathToFileURL(join(root, file)).href);
  return describe(program, [], new Map());
}

/** A long table of options is shown only for the first command that has it. */
function describe(command, parents, firstCommandByOptions) {
  const words = [...parents, command.name()];
  const help = command.createHelp();
  const args = command.registeredArguments.map((arg) => {
    const name = `${arg.name()}${arg.variadic ? "..." : ""}`;
    return arg.required ? `<${name}>` : `[${name}]`;
  });
  const rows = [
    ...help.visibleArguments(command).map((arg) => [code(arg.name()), help.argumentDescription(arg)]),
    ...command.options
      .filter(({ hidden }) => !hidden)
      .map((option) => [code(option.flags), help.optionDescription(option)]),
  ];
  const options = table(["option", "meaning"], rows).replaceAll(`${homedir()}/`, "~/");
  const sameAs = rows.length > 5 && firstCommandByOptions.get(options);
  if (!sameAs) firstCommandByOptions.set(options, words.join(" "));
  return [
    `${parents.length === 0 ? "##" : "###"} ${code([...words, ...args].join(" "))}`,
    prose(command.description()),
    sameAs ? `The options are those of ${code(sameAs)}.` : options,
    ...help
      .visibleCommands(command)
      .filter((subcommand) => subcommand.name() !== "help")
      .flatMap((subcommand) => describe(subcommand, words, firstCommandByOptions)),
  ];
}
