/**
 * Lets the sockets of this thread use virtual addresses (those of pods and Services), which port-map.ts maps to ports
 * of 127.0.0.1: they can listen on them and connect to them, and they see them as their own address and their peer's.
 * Other addresses are not affected.
 *
 * Like `network/preload`, this changes the handles under `net` and `dgram`. It is the lowest layer. So everything above
 * it, from NetworkPolicy to the service proxy, is the same as on a machine that has the addresses.
 */

import type { PortMapLocation } from "../../machinery/address-plan.ts";
import type { Address } from "../socket-address.ts";
import { LOCALHOST, PortMap, type Protocol } from "./port-map.ts";
import type { FindMap } from "./sockets.ts";
import { translateTcp } from "./translate-tcp.ts";
import { translateUdp } from "./translate-udp.ts";

const maps = new Set<PortMap>();
let isInstalled = false;

/** If two maps have the same network, the later one counts. */
const findMap: FindMap = (address) => [...maps].findLast((map) => map.contains(address));

/** Returns the function that ends the translation for new sockets. */
export function translate(location: PortMapLocation): () => void {
  if (!isInstalled) {
    translateTcp(findMap);
    translateUdp(findMap);
    isInstalled = true;
  }
  const map = new PortMap(location);
  maps.add(map);
  return () => void maps.delete(map);
}

export const isTranslated = (address: string): boolean => findMap(address) !== undefined;

/**
 * The address to give to a program whose sockets are not translated. That is `target` itself, unless it is virtual.
 * Undefined for a virtual address without a listener.
 */
export function actualAddress(target: Address, protocol: Protocol = "tcp"): Address | undefined {
  const map = findMap(target.address);
  if (!map) return target;
  const port = map.portOf(protocol, target);
  return port === undefined ? undefined : { address: LOCALHOST, port };
}

/**
 * Resolves a pod's connection to 127.0.0.1:PORT, given as `own`, the pod's IP with that port. Normally it goes to the
 * pod itself, and this returns undefined. But if the pod does not listen there, PORT may be the real port of another
 * pod, which advertises it to clients (announce.ts). Then this returns that pod's virtual address.
 */
export function announcedAddress(own: Address): Address | undefined {
  const map = findMap(own.address);
  return map && map.portOf("tcp", own) === undefined ? map.virtualAddressOf("tcp", own.port) : undefined;
}
