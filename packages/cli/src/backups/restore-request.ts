/** Checks the options of `coracle restore`, and decides where the backup comes from. Needs no cluster. */
import { isDestinationUrl, parseDestination, parseTime } from "@coracle/backup/archive";
import { defined } from "@coracle/base";
import { type CliError, usageError } from "../errors.ts";
import type { Home } from "../home.ts";
import { numberOption } from "../options.ts";
import type { System } from "../systems.ts";
import { readIdentities, type Selection, transferTimeout } from "./archive.ts";
import { existingPath } from "./folders.ts";

export interface RestoreFlags {
  readonly from?: string;
  readonly toTime?: string;
  readonly store?: string;
  readonly shard?: string;
  readonly only?: string;
  readonly backupKey?: string;
  readonly timeout?: string;
  readonly dryRun?: boolean;
  readonly force?: boolean;
  readonly yes?: boolean;
  /** False with `--no-backup`. */
  readonly backup?: boolean;
}

/**
 * - `local`: a file or folder on this machine.
 * - `job`: the volume of the system's CronJob.
 * - `url`: a destination, read from this machine.
 * - `agent`: the installed destination, read in the agent's pod.
 */
export type RestoreSource = "local" | "job" | "url" | "agent";

export interface RestoreRequest {
  readonly source: RestoreSource;
  readonly from: string;
  readonly selection: Selection;
  readonly only: string | undefined;
  readonly isForced: boolean;
  readonly isDryRun: boolean;
  readonly isConfirmed: boolean;
  readonly skipsBackup: boolean;
  /** Only if the user has set it. */
  readonly timeoutMs: number | undefined;
}

const refusal = (reason: string): CliError => usageError(`${reason} Nothing was changed.`);

export async function restoreRequestOf(home: Home, system: System, flags: RestoreFlags): Promise<RestoreRequest> {
  const { toTime, store, only, backupKey } = flags;
  const [destinationFlag] = Object.keys(defined({ "--to-time": toTime, "--store": store, "--backup-key": backupKey }));
  const { from = destinationFlag ? "agent" : "latest" } = flags;
  if (from === "") throw refusal("--from is empty.");
  const source = sourceOf(home, system, from);
  if (source === "url") parseDestination(from);
  if (destinationFlag && (source === "local" || source === "job"))
    throw refusal(`${destinationFlag} needs a destination (--from URL, or no --from), but ${from} is a single backup.`);
  if (only !== undefined && system.restore) throw refusal(`${system.name} can't be restored pod by pod.`);
  if (flags.backup === false && source === "job")
    throw refusal("--no-backup does not apply: a restore from the backup volume always keeps what it replaces.");
  const selection = defined({
    store,
    shard: shardOf(system, flags.shard),
    toTimeMs: toTime === undefined ? undefined : parseTime(toTime),
    identities: await readIdentities(backupKey),
  });
  return {
    source,
    from,
    selection,
    only,
    isForced: flags.force === true,
    isDryRun: flags.dryRun === true,
    skipsBackup: flags.backup === false,
    isConfirmed: flags.yes === true,
    timeoutMs: transferTimeout(flags.timeout),
  };
}

function sourceOf(home: Home, { restore, backup }: System, from: string): RestoreSource {
  if (from === "agent") return "agent";
  // The Job can also load a dump from a running Redis.
  if (restore && /^rediss?:/.test(from)) return "job";
  if (isDestinationUrl(from)) return "url";
  if (!restore) return "local";
  if (!backup) return "job";
  if (existingPath(home, from) !== undefined) return "local";
  const isOnVolume = !/^[./]/.test(from) || restore.args.some((path) => from.startsWith(`${path}/`));
  return isOnVolume ? "job" : "local";
}

function shardOf({ name, shards }: System, text: string | undefined): number | undefined {
  if (text === undefined) return undefined;
  if (!shards) throw refusal(`${name} has no shards, so --shard does not apply.`);
  if (text.trim() === "") throw refusal("--shard is empty.");
  return numberOption("--shard", text, { min: 0, max: shards.maxShards - 1, otherwise: 0 });
}
