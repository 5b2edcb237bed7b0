/** The files that Kubernetes puts into a pod's /etc. Pure. */
import type { Pod } from "kubernetes-types/core/v1.js";
import type { AddressPlan } from "../../machinery/address-plan.ts";
import { HOST } from "../../network/preload/host.ts";

const MAX_HOSTNAME = 63;

export const hostnameOf = ({ spec, metadata }: Pod): string =>
  (spec?.hostname ?? metadata?.name ?? "pod").slice(0, MAX_HOSTNAME).replace(/[.-]+$/, "");

/** Without a network of its own, `localhost` is the pod's address, since all pods share 127.0.0.1. */
export function hostsFile(pod: Pod, podIP: string, { domain }: AddressPlan, hasOwnNetwork = false): string {
  const hostname = hostnameOf(pod);
  const { subdomain, hostAliases = [] } = pod.spec ?? {};
  const names = subdomain ? `${hostname}.${subdomain}.${pod.metadata?.namespace}.svc.${domain}\t${hostname}` : hostname;
  const aliases = hostAliases.map(({ ip, hostnames = [] }) => `${ip}\t${hostnames.join("\t")}\n`);
  return [
    "# Kubernetes-managed hosts file.\n",
    hasOwnNetwork ? `127.0.0.1\tlocalhost\n${HOST.address}\t${HOST.name}\n` : `${podIP}\tlocalhost\n`,
    `${podIP}\t${names}\n`,
    ...(aliases.length > 0 ? ["\n# Entries added by HostAliases.\n", ...aliases] : []),
  ].join("");
}

/** `hostResolvConf` is the machine's own file, for pods that want to use it. */
export function resolvConf(pod: Pod, { dns, domain }: AddressPlan, hostResolvConf: string): string {
  const { dnsPolicy = "ClusterFirst", dnsConfig } = pod.spec ?? {};
  if (dnsPolicy === "Default") return hostResolvConf;
  const isNone = dnsPolicy === "None";
  const nameservers = [...(isNone ? [] : [dns]), ...(dnsConfig?.nameservers ?? [])];
  const clusterSearches = isNone ? [] : [`${pod.metadata?.namespace}.svc.${domain}`, `svc.${domain}`, domain];
  const searches = [...new Set([...clusterSearches, ...(dnsConfig?.searches ?? [])])];
  const options = new Map<string, string | undefined>(isNone ? [] : [["ndots", "5"]]);
  for (const { name = "", value } of dnsConfig?.options ?? []) options.set(name, value);
  const optionTexts = [...options].map(([name, value]) => (value === undefined ? name : `${name}:${value}`));
  return [
    ...(searches.length > 0 ? [`search ${searches.join(" ")}\n`] : []),
    ...nameservers.map((address) => `nameserver ${address}\n`),
    ...(optionTexts.length > 0 ? [`options ${optionTexts.join(" ")}\n`] : []),
  ].join("");
}
