/** Manages faults from the command line. They are objects of the embedded cluster. */

import { FAULT_API_VERSION, type Fault, type FaultSpec, type FaultStatus } from "@coracle/cluster/faults";
import { type KubeClient, resource } from "@coracle/kube";
import { CliError } from "../errors.ts";
import { ignoring } from "../objects/objects.ts";

type FaultObject = Readonly<Fault>;

export const faults = resource<FaultObject>(FAULT_API_VERSION, "faults", { namespaced: false });

export interface FaultReport {
  readonly id: string;
  readonly spec: FaultSpec;
  readonly status: FaultStatus | undefined;
}

export const reportOf = ({ metadata, spec, status }: FaultObject): FaultReport => ({
  id: metadata?.name ?? "",
  spec: spec as FaultSpec,
  status,
});

/** A name that no fault has: the kind and a number. */
export async function unusedFaultName(kube: KubeClient, kind: string): Promise<string> {
  const taken = new Set((await kube.list(faults)).items.map(({ metadata }) => metadata?.name));
  let number = 1;
  while (taken.has(`${kind}-${number}`)) number++;
  return `${kind}-${number}`;
}

const SETTLE_MS = 30_000;

/**
 * Creates the fault, and resolves when it is in effect. If it can't be injected, removes it and rejects with CliError.
 */
export async function inject(kube: KubeClient, id: string, spec: object): Promise<FaultReport> {
  await kube.create(faults, {
    apiVersion: FAULT_API_VERSION,
    kind: "Fault",
    metadata: { name: id },
    spec: spec as FaultSpec,
  });
  const report = await waitUntilSettled(kube, id, SETTLE_MS + ("afterMs" in spec ? Number(spec.afterMs) : 0));
  if (report.status?.phase !== "Failed") return report;
  await removeFault(kube, id);
  throw new CliError(`The fault was not injected: ${report.status.message}`);
}

async function waitUntilSettled(kube: KubeClient, id: string, timeoutMs: number): Promise<FaultReport> {
  const signal = AbortSignal.timeout(timeoutMs);
  const watch = kube.watch(faults, { fieldSelector: `metadata.name=${id}`, signal });
  for await (const event of watch) {
    const [fault] = event.type === "replaced" ? event.objects : [event.object];
    if (event.type === "deleted") throw new CliError(`The fault ${id} was cleared before it took effect.`);
    if (fault?.status?.phase !== undefined && fault.status.phase !== "Armed") return reportOf(fault);
  }
  throw new CliError(
    `The fault ${id} has had no effect after ${timeoutMs / 1000} s. Clear it: coracle fault clear ${id}`,
  );
}

/** Returns whether the fault existed. */
export async function removeFault(kube: KubeClient, id: string): Promise<boolean> {
  return (await kube.delete(faults, id).then(() => true, ignoring("not-found"))) ?? false;
}
