/** Handles pods that are still running after their cluster was killed. */
import { stat } from "node:fs/promises";
import { join } from "node:path";
import { WalError } from "@coracle/wal";
import { endPodsIn } from "./kubelet/pod/leftover-pods.ts";
import { openStateDir } from "./state-dir.ts";

/**
 * Ends the pods of a cluster whose process was killed. Its objects and volumes are kept. `dir` is the folder that was
 * passed to `startCluster`. Returns how many pods were still running. If a cluster is running, starting or stopping in
 * the folder, does nothing and returns "in-use".
 */
export async function endLeftPods(dir: string): Promise<number | "in-use"> {
  if ((await stat(dir).catch(() => undefined)) === undefined) return 0;
  const state = await openStateDir(dir).catch((error: unknown) => {
    if (error instanceof WalError && error.code === "locked") return undefined;
    throw error;
  });
  if (state === undefined) return "in-use";
  try {
    return await endPodsIn(join(dir, "pods"));
  } finally {
    await state.release();
  }
}
