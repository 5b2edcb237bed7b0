/** What TCP and UDP share in translating virtual addresses to ports of 127.0.0.1. */
import { constants } from "node:os";
import type { Address } from "../socket-address.ts";
import type { Listener, PortMap } from "./port-map.ts";

/** The map that contains an address. Undefined for addresses that are not virtual. */
export type FindMap = (address: string) => PortMap | undefined;

/** A socket that was bound to a virtual address. */
export interface Binding {
  readonly map: PortMap;
  readonly virtual: Address;
  /** Its port of 127.0.0.1. */
  readonly port: number;
}

/** Handles report errors as libuv does. The numbers differ between systems. */
export const addressInUse = -constants.errno.EADDRINUSE;
export const connectionRefused = -constants.errno.ECONNREFUSED;

/**
 * The real port to bind for a virtual address: its former port, so that addresses which users have copied stay valid,
 * or else 0, which lets the system choose. Undefined if the address is in use. `isFree` is trusted over the map, since
 * a terminated thread leaves its listeners there.
 */
export function portToBind(former: Listener | undefined, isFree: (port: number) => boolean): number | undefined {
  if (former === undefined) return 0;
  if (isFree(former.port)) return former.port;
  return former.isOpen ? undefined : 0;
}

/** Changes the map, and returns 0 or an error as a handle does. */
export function statusOf(change: () => void): number {
  try {
    change();
    return 0;
  } catch (error) {
    return (error as NodeJS.ErrnoException).errno ?? -constants.errno.EIO;
  }
}

/** Calls `getsockname` or `getpeername`. The port is 0 if that fails. */
export function readSocketName<H>(handle: H, method: (this: H, into: object) => number): Address {
  const found = { address: "", port: 0 };
  method.call(handle, found);
  return found;
}

/** Returns a `getsockname` or `getpeername` that reports the virtual address, for handles that have one. */
export function withVirtualAddress<H>(
  method: (this: H, into: object) => number,
  virtualAddressOf: (handle: H) => Address | undefined,
) {
  return function (this: H, into: object): number {
    const status = method.call(this, into);
    const virtual = virtualAddressOf(this);
    if (status === 0 && virtual) Object.assign(into, { address: virtual.address, port: virtual.port });
    return status;
  };
}
