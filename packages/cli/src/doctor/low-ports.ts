/**
 * Pods and Services of the embedded cluster use this machine's network, where Linux keeps the ports below 1024 from
 * ordinary users. A real cluster gives each pod a network of its own.
 */
import { readFile } from "node:fs/promises";
import type { Service } from "kubernetes-types/core/v1.js";
import type { DaemonRecord } from "../cluster/daemon-record.ts";
import type { Manifest } from "../objects/manifests.ts";
import { podSpecOf } from "./pod-spec.ts";
import type { Finding } from "./types.ts";

const CAP_NET_BIND_SERVICE = 1n << 10n;

/** The lowest port on which the cluster's process may listen. 0 in single-address mode, which remaps all ports. */
export async function lowestPortOf({ pid, isSingleAddress }: Pick<DaemonRecord, "pid" | "isSingleAddress">) {
  const read = (file: string) => readFile(file, "latin1").catch(() => "");
  const capabilities = /^CapEff:\s+(\w+)$/m.exec(await read(`/proc/${pid}/status`))?.[1];
  if (isSingleAddress || capabilities === undefined || BigInt(`0x${capabilities}`) & CAP_NET_BIND_SERVICE) return 0;
  return Number((await read("/proc/sys/net/ipv4/ip_unprivileged_port_start")) || 1024);
}

/** Warns of the objects that name a port below `lowestPort`. Pure. */
export function lowPorts(objects: readonly Manifest[], lowestPort: number): Finding[] {
  const uses = objects.flatMap((object) =>
    portsOf(object)
      .filter((port) => port < lowestPort)
      .map((port) => `${port} of ${object.kind.toLowerCase()}/${object.metadata.name}`),
  );
  if (uses.length === 0) return [];
  return [
    {
      level: "warning",
      what: `this user may not listen on ports below ${lowestPort}: ${[...new Set(uses)].join(", ")}`,
      means: 'containers that try it end with "permission denied", and Services can\'t be reached at such a port',
      fix: "sudo sysctl net.ipv4.ip_unprivileged_port_start=0, or choose higher ports. For Node.js programs, nginx and redis, a cluster started with CORACLE_SINGLE_ADDRESS=1 needs neither",
    },
  ];
}

function portsOf(object: Manifest): number[] {
  if (object.kind !== "Service")
    return (podSpecOf(object)?.containers ?? []).flatMap(({ ports = [] }) => ports.map((each) => each.containerPort));
  const { clusterIP, type, ports = [] } = (object as Service).spec ?? {};
  return clusterIP === "None" || type === "ExternalName" ? [] : ports.map(({ port }) => port);
}
