/** Restores strings into an empty store by ordinary writes, which every version accepts. */
import type { Client } from "../client/client.ts";
import { KvStoreError, messageOf } from "../errors.ts";
import type { Row } from "../store/keyspace.ts";
import { expiryIn, isExpired, valueIn } from "../store/value.ts";
import { backupContent, type CheckedBackup } from "./backup-file.ts";
import type { RestoreProgress } from "./restore-progress.ts";

export async function writeIntoEmpty(
  client: Client,
  { file, keys }: CheckedBackup,
  now: () => number,
  progress: RestoreProgress,
): Promise<undefined> {
  try {
    let sent = 0;
    for await (const part of backupContent(file)) {
      if (!("rows" in part)) continue;
      await putAll(client, part.rows, now());
      sent += part.rows.length;
      progress.step = `sending the keys, ${sent} of ${keys} so far`;
    }
  } catch (error) {
    const text = `The restore did not end well: ${messageOf(error)} Run it again, with --replace where some of the keys are there by now.`;
    throw new KvStoreError("refused", text, { cause: error });
  }
}

/** Writes one part of a backup, which has at most 256 KiB or a single row. */
async function putAll(client: Client, rows: readonly Row[], now: number): Promise<void> {
  const live = rows.filter(({ stored }) => !isExpired(stored, now));
  const plain = live.filter(({ stored }) => expiryIn(stored) === undefined);
  const expiring = live.filter(({ stored }) => expiryIn(stored) !== undefined);
  const commands = [
    ...(plain.length > 0 ? [["MSET", ...plain.flatMap(({ key, stored }) => [key, valueIn(stored)])]] : []),
    ...expiring.map(({ key, stored }) => ["SET", key, valueIn(stored), "PXAT", String(expiryIn(stored))]),
  ];
  if (commands.length > 0) await client.callAll(commands);
}
