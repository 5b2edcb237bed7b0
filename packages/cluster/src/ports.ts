/** Lets other processes reach a cluster on machines where its addresses are mapped to ports of 127.0.0.1. */
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { portsFolder } from "./network/ports/port-map.ts";
import { actualAddress, translate } from "./network/ports/translate.ts";

export { hasProc } from "./kubelet/process/proc.ts";
export { isSingleAddress, SINGLE_ADDRESS_VARIABLE } from "./network/ports/detect.ts";
export { isTranslated } from "./network/ports/translate.ts";

/**
 * Lets this thread's sockets reach the pods and Services of the cluster in `dir`, the folder that was passed to
 * `startCluster`. Returns the function that ends this. Does nothing and returns undefined if the cluster has real
 * addresses, or was never started.
 */
export function joinNetwork(dir: string): (() => void) | undefined {
  if (!existsSync(portsFolder(dir))) return undefined;
  const { net } = JSON.parse(readFileSync(join(dir, "network.json"), "utf8")) as { net: number };
  return translate({ dir: portsFolder(dir), net });
}

/**
 * The real address of a TCP port, for programs that can't call `joinNetwork`. It is unchanged, unless it is a virtual
 * address of a network that this thread has joined. Undefined for a virtual address without a listener.
 */
export function reach(host: string, port: number): { readonly host: string; readonly port: number } | undefined {
  const actual = actualAddress({ address: host, port });
  return actual && { host: actual.address, port: actual.port };
}
