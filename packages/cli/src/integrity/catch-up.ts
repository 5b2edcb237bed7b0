/** Measures a member that copies another's data or fetches blocks, which takes as long as the data is large. */
import { INTEGRITY_PATH, type IntegrityReport } from "@coracle/base/integrity";
import { type KubeClient, nameOf } from "@coracle/kube";
import type { DataPod } from "../data-pods.ts";
import { getFromPod } from "../metrics.ts";

type Report = Partial<Pick<IntegrityReport, "copiedBytes" | "digests">>;

/** Figures that rise while the pod of this name catches up. */
export async function measureCatchUp(kube: KubeClient, name: string, members: readonly DataPod[]) {
  const reports = await Promise.all(
    members.map(
      async ({ pod, port }) => (await getFromPod(kube, pod, port, INTEGRITY_PATH).catch(() => ({}))) as Report,
    ),
  );
  const at = members.findIndex(({ pod }) => nameOf(pod) === name);
  return progressOf(
    reports[at] ?? {},
    reports.filter((_, other) => other !== at),
  );
}

/** Blocks count only against the others', or a member that follows but never gets ready would be awaited for ever. */
export function progressOf(own: Report, others: readonly Report[]): Record<string, number> {
  const heightOf = (reports: readonly Report[]): number =>
    Math.max(0, ...reports.flatMap(({ digests = [] }) => digests.map(({ index }) => index)));
  const target = heightOf(others);
  return { bytes: own.copiedBytes ?? 0, ...(target > 0 && { lead: heightOf([own]) - target }) };
}
