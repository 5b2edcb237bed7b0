/** Makes the checks of a restore on a backup's file, and stores nothing. */
import { createReadStream } from "node:fs";
import { verifyCopy } from "@coracle/evm";
import { readSnapshot } from "../sequencer/snapshot.ts";
import { readHead } from "./header.ts";

/** Rejects with what is wrong. Whether the backup has the cluster's genesis is for its sequencers to say. */
export async function checkBackup(file: string): Promise<void> {
  const input = createReadStream(file);
  try {
    const snapshot = await readSnapshot((await readHead(input)).rest);
    for await (const _ of snapshot.records()); // Reading them verifies their checksums.
    await verifyCopy(snapshot.chain());
  } finally {
    input.destroy();
  }
}
