import { expect, it } from "vitest";
import { RestoreProgress } from "../src/backup/restore-progress.ts";
import { onceAvailable, UnchangedError } from "../src/backup/restore-wait.ts";
import { KvStoreError, TlsError } from "../src/errors.ts";
import { withRetries } from "../src/migration/shard-link.ts";
import { IMPORTING } from "../src/store/apply/import-steps.ts";

const reply = (message: string) => new KvStoreError("refused", message);

async function isRepeated(run, error): Promise<boolean> {
  let attempts = 0;
  await run(async () => attempts++ === 0 && Promise.reject(error)).catch(() => {});
  return attempts > 1;
}

it.concurrent.each([
  ["a lost connection", new KvStoreError("connection", "closed"), true, true],
  ["a failure of TLS, however it is worded", new TlsError("connection", "reworded"), false, false],
  ["a busy script", reply("BUSY a script runs"), true, true],
  ["an existing key", reply("BUSYKEY it exists"), false, false],
  ["an interrupted upload", reply("GONE this upload was interrupted by a failover"), true, false],
  ["an upload that another has displaced", reply("GONE this restore was given up"), false, false],
  ["an import", reply(IMPORTING.message), false, true],
  [
    "an election before any change",
    new UnchangedError("refused", "no", { cause: reply("CLUSTERDOWN x") }),
    true,
    false,
  ],
  ["an election after a change", new KvStoreError("uncertain", "no", { cause: reply("CLUSTERDOWN x") }), false, false],
])("a restore and a migration know whether to try again after %s", async (_title, error, inRestore, inMigration) => {
  const restore = (attempt) => onceAvailable({ waitMs: 60_000, progress: new RestoreProgress() }, attempt);
  expect(await isRepeated(restore, error)).toBe(inRestore);
  expect(await isRepeated((attempt) => withRetries({}, attempt), error)).toBe(inMigration);
});
