/** For servers that tell their clients where another pod is. */
import { readlinkSync } from "node:fs";
import { isIPv4 } from "node:net";

/**
 * Where a program that runs in no pod reaches a pod of a cluster on this machine. Such a program can't resolve the
 * cluster's names. If 127.0.0.1 is the only loopback address, it can't use the pod's address either, and needs the port
 * that stands for it (decision 18).
 *
 * Undefined if the pod's address is not a loopback address, as on every real cluster, or if the pod has never listened.
 */
export function hostAddress(
  podAddress: string,
  port: number,
  env: Readonly<Record<string, string | undefined>> = process.env,
): { readonly host: string; readonly port: number } | undefined {
  if (!isIPv4(podAddress) || !podAddress.startsWith("127.")) return undefined;
  if (!env.CORACLE_PORTS) return { host: podAddress, port };
  try {
    return {
      host: "127.0.0.1",
      port: Number.parseInt(readlinkSync(`${env.CORACLE_PORTS}/tcp-${podAddress}:${port}`), 10),
    };
  } catch {
    return undefined;
  }
}
