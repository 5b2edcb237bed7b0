/** Puts all shards of a store into import mode. */
import { randomBytes } from "node:crypto";
import type { Target } from "../client/client.ts";
import { whileFrozen } from "../client/freeze.ts";
import { unchangedRefusal } from "../errors.ts";
import { Exclusions, noteExclusions } from "./exclusions.ts";
import { type ImportClient, openImportClients } from "./import-client.ts";
import { closeAll } from "./sides.ts";

export interface BeginOptions {
  readonly target: Target;
  /** Shown to operators, so it must hold no password. */
  readonly source: string;
  /** Deletes the keys that the store has. A function saves them first, while writers wait. */
  readonly replace?: boolean | (() => Promise<unknown>) | undefined;
  /** Patterns of keys to leave out. Default: those with which the migration has begun. */
  readonly exclude?: readonly string[] | undefined;
  /** Called before a new migration changes anything, which it prevents by rejecting. */
  readonly check?: () => Promise<unknown>;
}

export interface BegunMigration {
  readonly id: string;
  /** False if it was under way already. */
  readonly isNew: boolean;
}

export const randomId = (): string => randomBytes(8).toString("hex");

/** May be repeated, and then completes an earlier call. Rejects with `refused` if the store has keys, or moves slots. */
export async function beginMigration(options: BeginOptions): Promise<BegunMigration> {
  const shards = await openImportClients(options.target);
  try {
    return await beginOn(shards, options);
  } finally {
    await closeAll(shards);
  }
}

async function beginOn(shards: readonly ImportClient[], options: BeginOptions): Promise<BegunMigration> {
  const { source, check } = options;
  const states = await Promise.all(shards.map(async (shard) => ({ shard, ...(await shard.status()) })));
  const serving = states.filter(({ record }) => record?.phase !== "importing");
  const first = states[0]?.record;
  const running = first?.phase === "importing" ? first.id : undefined;
  if (!running && serving.length < shards.length) {
    const command = first?.phase === "finished" ? "cutover" : "abort";
    throw unchangedRefusal(`The last migration has not ended on all shards. Run \`kvstore migrate ${command}\`.`);
  }
  // Each shard checks this too, but the empty ones would have stopped serving by then.
  const keys = serving.reduce((sum, state) => sum + state.keys, 0);
  const remedy = running
    ? "The migration has begun on some shards only. Keep its safety copy, run `kvstore migrate abort`, and begin again"
    : "--replace FOLDER backs them up and deletes them";
  // No safety copy can be made once a shard imports.
  const replace = !running && options.replace;
  if (keys > 0 && !replace) throw unchangedRefusal(`The store is not empty (keys: ${keys}). ${remedy}.`);
  if (!running) await check?.();
  const id = running ?? randomId();
  const freezers = shards.map((shard) => shard.freezer(id));
  const saves = typeof replace === "function";
  if (saves) await whileFrozen(freezers, replace);
  for (const { shard } of serving) await shard.begin(id, { source, replace: saves ? "frozen" : replace });
  if (options.exclude) await noteExclusions(shards[0] as ImportClient, new Exclusions(options.exclude));
  return { id, isNew: !running };
}
