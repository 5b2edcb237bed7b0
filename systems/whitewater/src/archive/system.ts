/** What `@coracle/backup/archive` needs of whitewater for scheduled backups and point-in-time recovery. */

import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { BackupError } from "@coracle/backup";
import type { BackupSystem, RecoveryContext } from "@coracle/backup/archive";
import { formatCount } from "@coracle/base";
import { WITNESS_PATH, type WitnessReport } from "@coracle/base/integrity";
import { checkFile, summaryOf } from "../cli/backup-file.ts";
import { requestJson, type Target } from "../cli/client.ts";
import { type RestoreResult, restore } from "../cli/restore.ts";
import type { ClusterAnswer } from "../cli/text.ts";
import type { LogEnd } from "../http/log-messages.ts";
import { applySlice, replay, slicesOf } from "../install/replay.ts";
import { backupOf } from "../kv/backup.ts";
import { DIGEST_VERSION } from "../store/digest.ts";
import { FIRST_REVISION } from "../store/keyspace.ts";
import { keysText, storeText } from "../store/mass-changes.ts";
import { digestSnapshot } from "../store/snapshot-digest.ts";
import { allMembers, createInstallSystem } from "./install.ts";
import { Members } from "./members.ts";
import { ClusterSource } from "./source.ts";

/** The file in a backup's folder. It is a snapshot of etcd. */
export const STORE_FILE = "store";

/** `env` says how to reach the members; see `Members`. */
export const createBackupSystem = (env: NodeJS.ProcessEnv): BackupSystem => ({
  name: "whitewater",
  hasPrivateKeys: false,
  address: () => (env.WHITEWATER_ENDPOINTS ?? "").split(",").sort().join(),
  connect: async ({ scratch }) => new ClusterSource(new Members(env), scratch),
  digest: async (context, history) => digestSnapshot((await replay(context, history)).backup()),

  content: {
    digestVersion: DIGEST_VERSION,
    async open(context, history, work) {
      const store = await replay(context, history);
      return work({
        async apply(entries) {
          for (const slice of slicesOf(entries)) await applySlice(store, slice);
        },
        async digestPart(cursor) {
          assert(store.digest, "the store gives digests");
          return store.digest(cursor);
        },
      });
    },
  },

  async rebuild(context, [history], { folder }) {
    if (!history) throw new BackupError("missing", "There is no base backup to begin with.");
    const store = await replay(context, history);
    const file = join(folder, STORE_FILE);
    const expected = storeText({ keys: store.liveKeys, revision: store.revision });
    context.log(`writing and checking ${expected}`);
    await writeFile(file, backupOf(store, "etcd").chunks, { mode: 0o600, signal: context.signal });
    await checkFile(file);
    const written = storeText(await summaryOf(file));
    if (written !== expected) throw new BackupError("damaged", `${file} has ${written}, not ${expected}.`);
    return written;
  },

  load: (context, { folder, isDryRun }) => loadFolder(env, context, folder, { isReplacing: true, isDryRun }),
  install: createInstallSystem(env),

  firstLoad: {
    async isAwaited(signal) {
      using members = new Members(env);
      const askLeader = (target: Target) => requestJson<LogEnd>(target, { path: "/v1/log/end?before-restore" });
      // Only a leader knows that the store is empty, but any member can show that it is not.
      const { revision } = await members.ask(askLeader, signal).catch((error: unknown) => {
        const findData = async (target: Target) => {
          const status = await requestJson<ClusterAnswer>(target, { path: "/v1/cluster" });
          return status.revision > FIRST_REVISION ? status : Promise.reject(error);
        };
        return members.ask(findData, signal).catch(() => Promise.reject(error));
      });
      return revision === FIRST_REVISION;
    },
    async hasLostData(signal) {
      using members = new Members(env);
      const ask = (target: Target) => requestJson<WitnessReport>(target, { path: WITNESS_PATH });
      const [missing] = (await members.ask(ask, signal)).missing;
      if (missing && missing.consent === undefined)
        throw new BackupError("unavailable", `A member can't tell whether the store is new: ${missing.reason}.`);
      return missing !== undefined;
    },
    async load(context, folder) {
      if (!(await this.isAwaited(context.signal))) return "The store was written to, so the backup was not loaded.";
      return loadFolder(env, context, folder, { isReplacing: false, isDryRun: false });
    },
  },
});

async function loadFolder(
  env: NodeJS.ProcessEnv,
  { signal, log }: RecoveryContext,
  folder: string,
  { isReplacing, isDryRun }: { readonly isReplacing: boolean; readonly isDryRun: boolean },
): Promise<string> {
  const target = await allMembers(env, signal);
  return outcomeText(await restore(target, join(folder, STORE_FILE), isReplacing, { bump: "auto", isDryRun, log }));
}

export function outcomeText({ presentKeys, newRevision, warning, ...backup }: RestoreResult): string {
  if (presentKeys !== undefined)
    return `${storeText(backup)} would take the place of ${keysText(presentKeys)}.${warning ? `\n${warning}` : ""}`;
  const revisions =
    newRevision === undefined
      ? "The members are too old to raise the revision: if this is a new cluster, restart all clients that watch."
      : `Revisions continue at ${newRevision}, and clients that watch are told to read again.`;
  return `${formatCount(backup.keys, "keys")} as of revision ${backup.revision} took the place of all that was there.\n${revisions}`;
}
