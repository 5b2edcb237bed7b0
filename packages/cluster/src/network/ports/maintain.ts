/** Maintains the map from virtual addresses to ports of 127.0.0.1, and removes the entries of dead processes. */

import type { AddressPlan, PortMapLocation } from "../../machinery/address-plan.ts";
import type { Registry } from "../../machinery/types.ts";
import { announceAddresses } from "./announce.ts";
import { freePort } from "./free-port.ts";
import { PortMap } from "./port-map.ts";
import { translate } from "./translate.ts";

const SWEEP_MS = 10_000;
const ANNOUNCE_MS = 500;

/**
 * Translates the sockets of this thread from now on. The map's entries from an earlier run are kept: its pods may still
 * be running, and the API and the Services get their former ports again. Returns the function that ends this.
 */
export async function maintainPortMap(
  location: PortMapLocation,
  plan: Pick<AddressPlan, "dns" | "dnsPort" | "pods">,
  registry: Pick<Registry, "list" | "modify">,
): Promise<() => void> {
  const map = new PortMap(location);
  // Resolvers use one port for UDP and TCP.
  const dns = { address: plan.dns, port: plan.dnsPort };
  const dnsPort = await freePort(map.listener("udp", dns)?.port);
  for (const protocol of ["udp", "tcp"] as const) map.prefer(protocol, dns, dnsPort);
  const sweepTimer = setInterval(() => {
    const podIps = new Set(registry.list("pods").map(({ status }) => status?.podIP));
    map.sweep((address) => podIps.has(address) || !plan.pods.contains(address));
  }, SWEEP_MS).unref();
  const announceTimer = setInterval(() => void announceAddresses(map, registry), ANNOUNCE_MS).unref();
  const stopTranslating = translate(location);
  return () => {
    clearInterval(sweepTimer);
    clearInterval(announceTimer);
    stopTranslating();
  };
}
