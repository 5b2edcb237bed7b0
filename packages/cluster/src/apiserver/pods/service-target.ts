/** Where a request to a Service goes: to any of its ready endpoints. */
import type { Service } from "kubernetes-types/core/v1.js";
import { StatusError } from "../../machinery/errors.ts";
import { notFound } from "../../machinery/resources/errors.ts";
import type { Registry } from "../../machinery/types.ts";

export interface Target {
  readonly host: string;
  readonly port: number;
}

/** `port` is the number or the name of a port of the Service. If empty, the first port is used. */
export function serviceTarget(
  registry: Pick<Registry, "get">,
  namespace: string,
  { name, port }: { readonly name: string; readonly port: string },
): Target {
  const service = registry.get("services", namespace, name);
  if (service === undefined) throw notFound({ group: "", plural: "services" }, name);
  const portName = servicePort(service, name, port);
  const targets = (registry.get("endpoints", namespace, name)?.subsets ?? []).flatMap(
    ({ addresses = [], ports = [] }) =>
      ports
        .filter((each) => (each.name ?? "") === portName)
        .flatMap((each) => addresses.map(({ ip }) => ({ host: ip, port: each.port }))),
  );
  const target = targets[Math.floor(Math.random() * targets.length)];
  if (target === undefined) throw unavailable(`no endpoints available for service ${JSON.stringify(name)}`);
  return target;
}

function servicePort({ spec }: Service, service: string, wanted: string): string {
  const ports = spec?.ports ?? [];
  const found = ports.find(({ name = "", port }) => wanted === "" || name === wanted || String(port) === wanted);
  if (found === undefined)
    throw unavailable(`no service port ${JSON.stringify(wanted)} found for service ${JSON.stringify(service)}`);
  return found.name ?? "";
}

const unavailable = (message: string): StatusError => new StatusError("ServiceUnavailable", message);

/** The refusal if the target does not answer. */
export function unreachable(error: NodeJS.ErrnoException, { host, port }: Target): StatusError {
  const why = error.code === "ECONNREFUSED" ? "connect: connection refused" : error.message;
  return unavailable(`error trying to reach service: dial tcp ${host}:${port}: ${why}`);
}
