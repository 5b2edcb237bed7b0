/** Reads facts from Pod objects: readiness, name, and whether a port serves TLS. */
import type { Pod } from "kubernetes-types/core/v1.js";

/** Whether the pod's condition `Ready` is true. That may still be so for a pod that is being deleted. */
export const isPodReady = ({ status }: Pod): boolean =>
  status?.conditions?.some(({ type, status: conditionStatus }) => type === "Ready" && conditionStatus === "True") ??
  false;

/** Tells from the pod's HTTP probes whether the port speaks TLS. Undefined if no probe asks that port. */
export function servesTls({ spec }: Pod, port: number): boolean | undefined {
  const schemes = (spec?.containers ?? []).flatMap(({ ports, startupProbe, readinessProbe, livenessProbe }) =>
    [startupProbe, readinessProbe, livenessProbe].flatMap((probe) => {
      const { port: probedPort, scheme = "HTTP" } = probe?.httpGet ?? {};
      const namedPort = ports?.find(({ name }) => name === probedPort)?.containerPort;
      return Number(namedPort ?? probedPort) === port ? [scheme] : [];
    }),
  );
  return schemes.length === 0 ? undefined : schemes.includes("HTTPS");
}

/** The name of a pod or any other object; empty if it has none. */
export const nameOf = ({ metadata }: { readonly metadata?: { readonly name?: string } }): string =>
  metadata?.name ?? "";
