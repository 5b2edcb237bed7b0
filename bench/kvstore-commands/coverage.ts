/** Checks the workloads against kvstore's table of commands. */
import { COMMANDS } from "../../systems/kvstore/dist/server/commands/commands.js";
import { checkCoverage } from "../harness/sweep-report.ts";
import { commandsIn, type Table } from "./template.ts";

/** Commands that can't be repeated in a pipeline to a single server, by reason. */
export const NOT_MEASURED: Readonly<Record<string, readonly string[]>> = {
  "they end the connection, or turn it into a stream": ["QUIT", "MONITOR", "SNAPSHOT"],
  "they need a script that hangs": ["SCRIPT KILL", "FUNCTION KILL"],
  "they need other members, or shards": ["FAILOVER", "CLUSTER", "ASKING", "READONLY", "READWRITE"],
  "steps of a backup, a restore, a migration or a repair, which Valkey does not have": [
    "ARCHIVE",
    "REPLACEMENT",
    "IMPORT",
    "CLOCK",
  ],
  "they are about stored settings, which Valkey does not have": ["CONFIG RESET", "CONFIG SOURCES"],
  "they are about files of settings, which kvstore does not have": ["CONFIG REWRITE", "ACL LOAD", "ACL SAVE"],
};

/** Throws if a command or a subcommand, except HELP, has no workload. */
export function checkCommands(tables: readonly Table[]): void {
  const exceptions = Object.values(NOT_MEASURED).flat();
  const offered = COMMANDS.flatMap(({ name, subcommands }) => {
    const command = name.toUpperCase();
    if (!subcommands || exceptions.includes(command)) return [command];
    return Object.keys(subcommands).flatMap((word) => (word === "HELP" ? [] : `${command} ${word}`));
  });
  const used = tables.flatMap(({ rows }) => rows.flatMap(([, template]) => commandsIn(template)));
  checkCoverage(offered, [...exceptions, ...used.flatMap(([name = "", word]) => [name, `${name} ${word}`])]);
}
