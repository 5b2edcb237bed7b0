/**
 * Finds replicas that share one socket. Without a network of its own, a program that is not Node.js and listens on
 * all addresses takes its port for every pod. It then answers the probes of the others, which look ready.
 */
import { readFile } from "node:fs/promises";
import type { Pod } from "kubernetes-types/core/v1.js";
import { listens, listensEverywhere } from "./listeners.ts";

export const ADDRESS_ADVICE =
  "On the embedded cluster, a program that is not Node.js takes its port for all pods if it listens on 0.0.0.0, " +
  "unless its pod has a network of its own. Ask for one with `podNetwork: own` in the cluster's config.yaml, " +
  "or let it listen on its pod's address: a variable from the field status.podIP.";

/** The sockets of this machine, as /proc lists them. Empty without /proc. */
export async function socketTable(): Promise<string> {
  const texts = ["tcp", "tcp6"].map((name) => readFile(`/proc/net/${name}`, "latin1").catch(() => ""));
  return (await Promise.all(texts)).join("");
}

/** Says which pods share a socket. Undefined if none do. Pure. */
export function sharedSocket(pods: readonly Pod[], table: string): string | undefined {
  const running = pods.filter(({ status, spec }) => status?.phase === "Running" && !spec?.hostNetwork);
  for (const port of new Set(running.flatMap(portsOf))) {
    const sharing = running.filter(
      (pod) => portsOf(pod).includes(port) && !listens(table, pod.status?.podIP ?? "", port),
    );
    if (sharing.length < 2 || !listensEverywhere(table, port)) continue;
    const names = sharing.map(({ metadata }) => metadata?.name).join(", ");
    return `one socket on all addresses answers at port ${port} for the pods ${names}. ${ADDRESS_ADVICE}`;
  }
  return undefined;
}

const portsOf = ({ spec }: Pod): number[] =>
  (spec?.containers ?? [])
    .flatMap(({ ports = [], readinessProbe: probe }) => [
      ...ports.filter(({ protocol = "TCP" }) => protocol === "TCP").map(({ containerPort }) => containerPort),
      (probe?.httpGet ?? probe?.tcpSocket ?? probe?.grpc)?.port,
    ])
    .filter((port) => typeof port === "number");
