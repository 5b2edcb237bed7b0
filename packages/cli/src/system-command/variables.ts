/** The variables that pass the addresses and passwords of a running system to its command. */

import { createServer } from "node:net";
import { writeErr } from "@coracle/base/terminal";
import { type KubeClient, resources } from "@coracle/kube";
import type { EndpointSlice } from "kubernetes-types/discovery/v1.js";
import type { ByAddress } from "../deployment/shell-rule.ts";
import { secretReader } from "../installations/secrets.ts";

interface Address {
  readonly host: string;
  readonly port: number;
}

/**
 * Undefined if no pod is ready. Uses the addresses of the pods themselves: if another program had a pod's port, the pod
 * would not be ready. A command that outlasts pods gets the Service's address instead.
 */
export async function variablesOf(
  kube: KubeClient,
  namespace: string,
  rule: ByAddress,
  { readSecret = secretReader(kube, namespace), outlastsPods = false } = {},
): Promise<Record<string, string> | undefined> {
  const labelSelector = `kubernetes.io/service-name=${rule.service}`;
  const { items } = await kube.list(resources.endpointSlices, { namespace, labelSelector });
  const pods = items.flatMap(readyAddresses);
  if (!pods[0]) return undefined;
  const service = outlastsPods && (await serviceAddress(kube, namespace, rule.service, pods[0]));
  const addresses = service ? [service] : pods;
  const found = Object.entries(rule.secrets ?? {}).map(async ([variable, { name, key }]) => {
    const value = await readSecret(name, key);
    return value === undefined ? [] : [[variable, value] as const];
  });
  return { ...fillAddresses(rule.variables, addresses), ...Object.fromEntries((await Promise.all(found)).flat()) };
}

/** Undefined if it might lead to another program: one that listens on all addresses has the pod's too. */
async function serviceAddress(
  kube: KubeClient,
  namespace: string,
  name: string,
  pod: Address,
): Promise<Address | undefined> {
  const { spec } = await kube.get(resources.services, name, { namespace });
  const [host = "None", port = pod.port] = [spec?.clusterIP, spec?.ports?.[0]?.port];
  if (host !== "None" && (port === pod.port || (await canListen({ host: pod.host, port })))) return { host, port };
  writeErr(`The Service ${name} can't be used on port ${port}. Restart this command after a failover.\n`);
  return undefined;
}

const canListen = (address: Address): Promise<boolean> =>
  new Promise((resolve) => {
    const server = createServer().on("error", () => resolve(false));
    server.listen(address, () => server.close(() => resolve(true)));
  });

const readyAddresses = ({ endpoints, ports }: EndpointSlice): Address[] =>
  (endpoints ?? [])
    .filter(({ conditions }) => conditions?.ready !== false)
    .flatMap(({ addresses: [host] }) => (host ? [{ host, port: ports?.[0]?.port ?? 0 }] : []));

/** Fills the addresses into the variables. */
export function fillAddresses(
  variables: ByAddress["variables"],
  addresses: readonly Address[],
): Record<string, string> {
  const [first] = addresses;
  const values: Record<string, string> = {
    host: first?.host ?? "",
    port: String(first?.port ?? ""),
    addresses: addresses.map(({ host, port }) => `${host}:${port}`).join(","),
  };
  return Object.fromEntries(
    Object.entries(variables).map(([name, text]) => [
      name,
      text.replace(/\{(host|port|addresses)\}/g, (_, key: string) => values[key] as string),
    ]),
  );
}
