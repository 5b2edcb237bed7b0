/** The environment variables through which the kubelet configures preload.ts in a pod's Node.js programs. */

import { existsSync, readdirSync, statSync } from "node:fs";
import { dirname, join } from "node:path";
import { compiledPath } from "@coracle/base/threads";
import type { Pod } from "kubernetes-types/core/v1.js";
import type { AddressPlan } from "../../machinery/address-plan.ts";

export interface PodNetworkOptions {
  readonly plan: Pick<AddressPlan, "dns" | "dnsPort" | "domain" | "ports">;
  readonly podIp: string;
  /** Only its namespace, host name, hostAliases and dnsConfig.searches are used. */
  readonly pod: Pod;
  /** The file with the compiled NetworkPolicies. If absent, everything is allowed. */
  readonly policyFile?: string;
  /** The file with the faults that are injected into this pod. */
  readonly faultsFile?: string;
  /** The NODE_OPTIONS that the container itself sets. They are kept, after those of the preload. */
  readonly nodeOptions?: string;
}

/** The variables to add to a container's environment: NODE_OPTIONS, and the preload's CORACLE_* settings. */
export function preloadEnvironment(options: PodNetworkOptions): Record<string, string> {
  const { plan, podIp, pod, policyFile, faultsFile } = options;
  const preload = JSON.stringify(preloadFile());
  const hosts = Object.fromEntries(
    (pod.spec?.hostAliases ?? []).flatMap(({ ip, hostnames }) => (hostnames ?? []).map((name) => [name, ip])),
  );
  const search = searchDomains(plan.domain, pod.metadata?.namespace ?? "default", pod.spec?.dnsConfig?.searches);
  return {
    NODE_OPTIONS: [`--require ${preload}`, options.nodeOptions].filter(Boolean).join(" "),
    CORACLE_POD_IP: podIp,
    CORACLE_POD_HOSTNAME: pod.spec?.hostname ?? pod.metadata?.name ?? "",
    // Omit the default port, since Node.js parses an address without a port much faster.
    CORACLE_DNS: plan.dnsPort === 53 ? plan.dns : `${plan.dns}:${plan.dnsPort}`,
    CORACLE_DNS_SEARCH: search.join(" "),
    CORACLE_HOSTS: JSON.stringify(hosts),
    ...(policyFile !== undefined && { CORACLE_NETWORK_POLICY: policyFile }),
    ...(faultsFile !== undefined && { CORACLE_FAULTS: faultsFile }),
    ...(plan.ports && { CORACLE_PORTS: plan.ports.dir }),
    ...(process.env.CORACLE_V8_FLAGS && { CORACLE_V8_FLAGS: process.env.CORACLE_V8_FLAGS }),
  };
}

/**
 * The preload as a single bundle (scripts/build/bundle.mjs), unless the bundle is missing or older than the compiled
 * modules. Then the modules are used, which do the same but take three times as long to load.
 */
function preloadFile(): string {
  const modules = compiledPath("./preload.js", import.meta.url);
  const bundle = modules.replace(/\.js$/, ".cjs");
  const folders = [
    dirname(modules),
    join(dirname(modules), "../policy"),
    join(dirname(modules), "../ports"),
    join(dirname(modules), "faults"),
  ];
  const newest = Math.max(...folders.filter(existsSync).flatMap(filesOf).map(changedAt));
  return changedAt(bundle) >= newest ? bundle : modules;
}

const filesOf = (folder: string): string[] =>
  readdirSync(folder)
    .filter((name) => name.endsWith(".js"))
    .map((name) => join(folder, name));

const changedAt = (file: string): number => statSync(file, { throwIfNoEntry: false })?.mtimeMs ?? 0;

/** The search domains that Kubernetes writes to a pod's resolv.conf. The kubelet uses them for that file, too. */
export const searchDomains = (domain: string, namespace: string, more: readonly string[] = []): string[] => [
  `${namespace}.svc.${domain}`,
  `svc.${domain}`,
  domain,
  ...more,
];
