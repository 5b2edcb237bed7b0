/** Measures a member that copies another's data or fetches blocks, which takes as long as the data is large. */
import { Progress } from "@coracle/backup";
import { INTEGRITY_PATH, type IntegrityReport } from "@coracle/base/integrity";
import { type KubeClient, nameOf } from "@coracle/kube";
import type { DataPod } from "../connection/data-pods.ts";
import { getFromPod } from "../connection/metrics.ts";

type Report = Partial<Pick<IntegrityReport, "copiedBytes" | "copyTotalBytes" | "digests" | "emptyDisk">>;

/** Empty if the pod does not answer. */
export const reportOf = async (kube: KubeClient, { pod, port }: DataPod): Promise<Report> =>
  (await getFromPod(kube, pod, port, INTEGRITY_PATH).catch(() => ({}))) as Report;

/** Words how far a member's copy is, from its reports. */
export class CopyProgress {
  readonly #progress = new Progress();
  #last: { readonly done: number; readonly total: number } | undefined;
  #hasRate = false;

  /** To append to a line. Empty until two reports have shown the same copy, and once that is installed. */
  get suffix(): string {
    return this.#hasRate ? `, ${this.#progress.line}` : "";
  }

  update({ copiedBytes: done = 0, copyTotalBytes: total }: Report): void {
    if (total === undefined) return;
    this.#hasRate = total === this.#last?.total && done >= this.#last.done && done !== total;
    this.#last = { done, total };
    if (this.#hasRate) this.#progress.set(done);
    else this.#progress.begin("copying the data", this.#last);
  }
}

/** Figures that rise while the pod of this name catches up. */
export async function measureCatchUp(kube: KubeClient, name: string, members: readonly DataPod[]) {
  const reports = await Promise.all(members.map((member) => reportOf(kube, member)));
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
