/**
 * Learns when a damaged pod is an intact copy again. That it is ready proves nothing, since it may not have read the
 * damaged bytes. So it must also say so, in the report that `monitorIntegrity` of `@coracle/pod` serves beside its probes.
 */
import { get, type IncomingMessage } from "node:http";
import { INTEGRITY_PATH, type IntegrityReport } from "@coracle/base/integrity";
import type { Pod } from "kubernetes-types/core/v1.js";
import type { PodRef } from "../../kubelet/types.ts";
import type { Clock, Registry } from "../../machinery/types.ts";

const POLL_MS = 1000;
const TIMEOUT_MS = 2000;
const MAX_REPORT_LENGTH = 1 << 20;

export interface RepairWatch {
  /** Never resolves for a program that has no such report, nor after `stop`. */
  readonly done: Promise<void>;
  stop(): void;
}

/** Call this after the pod's programs were killed, so that every answer comes from a later run. */
export function watchRepair(
  { registry, clock }: { readonly registry: Pick<Registry, "get">; readonly clock: Clock },
  { namespace, name }: PodRef,
): RepairWatch {
  const damagedAt = clock.now();
  let isStopped = false;
  let cancel = (): void => {};
  const done = new Promise<void>((resolve) => {
    const poll = async (): Promise<void> => {
      const pod = registry.get("pods", namespace, name);
      // A pod that restarts gives no answer, and is asked again.
      const reports = pod && isReady(pod) ? await Promise.all(urlsOf(pod).map(reportAt)).catch(() => {}) : undefined;
      const known = reports?.filter((report) => report !== undefined);
      if (isStopped || known?.length === 0) return;
      if (known?.every((report) => isIntact(report, damagedAt))) resolve();
      else cancel = clock.after(POLL_MS, () => void poll());
    };
    cancel = clock.after(POLL_MS, () => void poll());
  });
  return {
    done,
    stop() {
      isStopped = true;
      cancel();
    },
  };
}

/** It knows of no problem, and has since the damage either checked all of its data or replaced it. */
const isIntact = ({ problem, intactAgoMs, lastRepair }: IntegrityReport, damagedAt: number): boolean =>
  !problem && (intactAgoMs !== undefined || Date.parse(lastRepair?.finishedAt ?? "") >= damagedAt);

const isReady = ({ status }: Pod): boolean =>
  status?.conditions?.some((condition) => condition.type === "Ready" && condition.status === "True") === true;

const urlsOf = ({ spec, status }: Pod): string[] =>
  (spec?.containers ?? []).flatMap(({ readinessProbe, ports }) => {
    const { port, scheme } = readinessProbe?.httpGet ?? {};
    if (port === undefined || scheme === "HTTPS") return [];
    const number = ports?.find(({ name }) => name === port)?.containerPort ?? port;
    return [`http://${status?.podIP}:${number}${INTEGRITY_PATH}`];
  });

/** Undefined if the server answers with something else. Rejects if it does not answer. */
async function reportAt(url: string): Promise<IntegrityReport | undefined> {
  const response = await new Promise<IncomingMessage>((resolve, reject) =>
    get(url, { agent: false, signal: AbortSignal.timeout(TIMEOUT_MS) }, resolve).on("error", reject),
  );
  let text = "";
  for await (const chunk of response.setEncoding("utf8")) {
    text += chunk;
    if (text.length > MAX_REPORT_LENGTH) return undefined;
  }
  try {
    const report = JSON.parse(text);
    return typeof report.run === "string" && typeof report.repairs === "number" ? report : undefined;
  } catch {
    return undefined;
  }
}
