/** Waits for a member that copies another's data, which takes as long as the data is large. */
import { isBackupError } from "@coracle/backup";
import { INTEGRITY_PATH, type IntegrityReport } from "@coracle/base/integrity";
import type { KubeClient } from "@coracle/kube";
import type { DataPod } from "../data-pods.ts";
import { getFromPod } from "../metrics.ts";

/** 0 if the member does not tell. */
export async function copiedBytesOf(kube: KubeClient, member: DataPod | undefined): Promise<number> {
  const answer = member && (await getFromPod(kube, member.pod, member.port, INTEGRITY_PATH).catch(() => undefined));
  return (answer as IntegrityReport | undefined)?.copiedBytes ?? 0;
}

/** Repeats `wait` after its timeout, as long as the copy has come further each time. */
export async function whileCopying(copiedBytes: () => Promise<number>, wait: () => Promise<void>): Promise<void> {
  for (let before = 0; ; )
    try {
      return await wait();
    } catch (error) {
      const copied = isBackupError(error, "timeout") ? await copiedBytes() : 0;
      if (copied <= before) throw error;
      before = copied;
    }
}
