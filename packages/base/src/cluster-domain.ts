import { readFileSync } from "node:fs";

/**
 * The cluster's DNS domain: `CLUSTER_DOMAIN`, else the one that the kubelet has put into a pod's search list, else
 * `cluster.local`.
 */
export function clusterDomain(
  env: Readonly<Record<string, string | undefined>> = process.env,
  resolvConf = "/etc/resolv.conf",
): string {
  if (env.CLUSTER_DOMAIN) return env.CLUSTER_DOMAIN;
  // A pod of the embedded cluster may see the machine's own file, and so has its list in a variable.
  const search = env.KUBERNETES_SERVICE_HOST ? (env.CORACLE_DNS_SEARCH ?? searchListIn(resolvConf)) : "";
  // The list begins with NAMESPACE.svc.DOMAIN and svc.DOMAIN.
  return /(?:^|\s)[^.\s]+\.svc\.(\S+?)\.?\s+svc\.\1\.?(?:\s|$)/.exec(search)?.[1] ?? "cluster.local";
}

function searchListIn(file: string): string {
  try {
    return /^search\s+(.*)$/m.exec(readFileSync(file, "utf8"))?.[1] ?? "";
  } catch {
    return "";
  }
}
