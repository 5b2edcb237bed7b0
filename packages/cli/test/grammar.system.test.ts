import { execFileSync } from "node:child_process";
import { withCommonSpellings } from "@coracle/base/cli";
import { program } from "@coracle/testing";
import { Command } from "commander";
import { describe, expect, it } from "vitest";
import { commands } from "../src/commands/commands.ts";
import { completionScript } from "../src/commands/completion.ts";
import { SYSTEMS, TASKS } from "../src/commands/help-sections.ts";
import { systemNames } from "../src/deployment/systems.ts";
import { createProgram } from "../src/program.ts";

it("the help has each command under a task, and lists all systems", async () => {
  const names = new Set(commands.map(({ usage }) => usage.split(" ")[0]));
  expect(Object.values(TASKS).flat().sort()).toEqual([...names].sort());
  expect(Object.keys(SYSTEMS).sort()).toEqual(await systemNames());
  let help = "";
  createProgram()
    .configureOutput({ writeOut: (text) => (help += text) })
    .outputHelp();
  expect(help.match(/^\S.*(?=:$)/gm)).toEqual(["Options", ...Object.keys(TASKS), "Systems", "Start here"]);
  expect(help).toMatch(/^Commands to back up and restore:\n {2}backup /m);
});

describe("common spellings", () => {
  const read = (flags: string[], line: string) => {
    const command = new Command().exitOverride().configureOutput({ writeErr: () => {} });
    for (const each of flags) command.option(each);
    return withCommonSpellings(command).parse(line.split(" "), { from: "user" }).opts();
  };
  const hostAndPort = ["--host <host>", "--port <port>"];

  it.each([
    [["--timeout <ms>"], "--timeout 30s", { timeout: "30000" }],
    [["--timeout <ms>"], "--timeout 30", { timeout: "30" }],
    [["--timeout <seconds>"], "--timeout=2m", { timeout: "120" }],
    [["--name <name>"], "--name 2m", { name: "2m" }],
    [["--datadir <dir>"], "--data-dir a", { datadir: "a" }],
    [["--home <dir>"], "--data-dir a", { home: "a" }],
    [hostAndPort, "--endpoint a:1", { host: "a", port: "1" }],
    [hostAndPort, "--port 2 --endpoint [::1]", { host: "::1", port: "2" }],
    [["--node <url>"], "--endpoint a:1", { node: "http://a:1" }],
    [["--node <url>"], "--endpoint wss://a", { node: "wss://a" }],
  ])("a command with %j takes %s", (flags, line, options) => expect(read(flags, line)).toMatchObject(options));

  it("a URL is refused where a host is needed", () => {
    expect(() => read(hostAndPort, "--endpoint redis://a:1")).toThrow("takes HOST or HOST:PORT");
  });

  it("a subcommand keeps a flag of its own that has the common spelling", () => {
    const root = new Command().option("--home <dir>");
    const subcommand = root.command("chain").option("--data-dir <dir>");
    withCommonSpellings(root).parse(["chain", "--data-dir", "a"], { from: "user" });
    expect([root.opts(), subcommand.opts()]).toEqual([{}, { dataDir: "a" }]);
  });
});

describe.runIf(program("bash"))("completion in bash", () => {
  const complete = (line: string): string[] => {
    const script = `${completionScript(commands, "bash")}
      COMP_WORDS=(coracle "$@"); COMP_CWORD=$#; _coracle; echo "\${COMPREPLY[*]}"`;
    return execFileSync("bash", ["-c", script, "bash", ...line.split(" ")], { encoding: "utf8" }).match(/\S+/g) ?? [];
  };

  it.each([
    ["back", ["backup", "backups"]],
    ["cluster sta", ["start", "status"]],
    ["up m", ["mezo", "mojave"]],
    ["status -n up --json k", ["kvstore"]],
    ["up kvstore ", []],
    ["restore kvstore --to", ["--to-time"]],
    ["restore kvstore --from ", []],
    ["fault add parti", ["partition"]],
    ["drill kvstore --fault kill,mino", ["kill,minority"]],
    ["drill kvstore --fault = mino", ["minority"]],
  ])("completes coracle %s", (line, words) => expect(complete(line)).toEqual(words));
});

it("completion names the shells that it has", () => {
  expect(() => completionScript(commands, "tcsh")).toThrow("Shells: bash, zsh, fish.");
});
