/** The addresses at which this machine reaches a Service, for `minikube service`. */

import { isTranslated, reach } from "@coracle/cluster/ports";
import { isKubeError, type KubeClient, resources } from "@coracle/kube";
import { CliError } from "../errors.ts";
import { nodes } from "../objects/objects.ts";

/** The exit code of minikube if there is no such Service. */
const NOT_FOUND = 115;

export async function nodeAddress(kube: KubeClient, name?: string): Promise<string> {
  const { items } = await kube.list(nodes);
  const node = name === undefined ? items[0] : items.find(({ metadata }) => metadata?.name === name);
  const address = node?.status?.addresses?.find(({ type }) => type === "InternalIP")?.address;
  if (address === undefined) throw new CliError(`there is no node ${name ?? ""}`);
  // Node ports are also served on 127.0.0.1.
  return isTranslated(address) ? "127.0.0.1" : address;
}

export async function urlsOf(kube: KubeClient, namespace: string, name: string, scheme: string): Promise<string[]> {
  const service = await kube.get(resources.services, name, { namespace }).catch((error: unknown) => {
    if (!isKubeError(error, "not-found")) throw error;
    const why = `Service '${name}' was not found in '${namespace}' namespace. See: kubectl get services --all-namespaces`;
    throw new CliError(why, { exitCode: NOT_FOUND });
  });
  const { clusterIP, ports = [] } = service.spec ?? {};
  // With `Local`, a node's port leads only to its own pods, but that of 127.0.0.1 leads to all.
  const anyNode = () => (service.spec?.externalTrafficPolicy === "Local" ? "127.0.0.1" : nodeAddress(kube));
  const node = ports.some(({ nodePort }) => nodePort) ? await anyNode() : undefined;
  // The addresses of Services are this machine's own, so Services without node ports can be reached, too.
  const hosts = ports.flatMap(({ nodePort, port }) =>
    nodePort
      ? [{ host: node ?? "", port: nodePort }]
      : clusterIP && clusterIP !== "None"
        ? [{ host: clusterIP, port }]
        : [],
  );
  if (hosts.length === 0) throw new CliError(`Service ${namespace}/${name} has no address of its own.`);
  return hosts.map(({ host, port }) => {
    const actual = reach(host, port);
    if (!actual) throw new CliError(`Service ${namespace}/${name} has no ready pod for port ${port}`);
    return `${scheme}://${actual.host}:${actual.port}`;
  });
}
