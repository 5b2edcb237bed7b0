/** The rows of the command table that set up, take and restore backups. */
import { context, namespace, variant } from "./common-options.ts";
import type { CommandDefinition } from "./types.ts";

export const upCommand: CommandDefinition = {
  usage: "up <system>",
  summary: "apply a system (or a file or folder of manifests), and wait until it serves",
  options: [
    context,
    namespace,
    variant,
    { flags: "--timeout <seconds>", description: "how long to wait (default 300)" },
  ],
  examples: ["coracle up kvstore", "coracle up ./my-manifests", "coracle up kvstore --context staging"],
  json: true,
  run: async (...call) => (await import("./up.ts")).up(...call),
};

export const backupCommands: readonly CommandDefinition[] = [
  {
    usage: "backup <system>",
    summary: "take a backup now",
    options: [
      context,
      namespace,
      { flags: "--timeout <seconds>", description: "how long to wait for the system's backup job (default 600)" },
      {
        flags: "--out <folder>",
        description: "where backups of mezo, mojave and whitewater go (default $CORACLE_HOME/backups)",
      },
      { flags: "--no-keys", description: "leave the keys out of mezo's backup" },
      { flags: "--allow-missing-slots", description: "if a shard of kvstore is lost, save the others" },
    ],
    examples: ["coracle backup kvstore", "coracle backup mezo --no-keys"],
    json: true,
    run: async (...call) => (await import("./backup.ts")).backup(...call),
  },
  {
    usage: "restore <system>",
    summary: "replace a running system's data with a backup, and verify it",
    options: [
      context,
      namespace,
      {
        flags: "--from <name>",
        description: "name of the backup (default latest; required for that of another cluster)",
      },
      { flags: "--only <pod>", description: "restore only this validator of mezo while the others go on" },
      { flags: "--yes", description: "replace all present data without asking" },
      { flags: "--timeout <seconds>", description: "how long to wait (default 600)" },
    ],
    examples: [
      "coracle restore kvstore --yes",
      "coracle restore kvstore --from kvstore-20260101T020000Z-e3-i9.kvbackup --yes",
      "coracle restore mezo --only mezo-node-2-0",
    ],
    json: true,
    run: async (...call) => (await import("./backup.ts")).restore(...call),
  },
];
