/**
 * Where 127.0.0.1 is the only loopback address (macOS), a cluster's addresses are virtual. This map translates each
 * virtual `address:port` to a real port of 127.0.0.1. All processes of the cluster share it.
 *
 * It is a folder of symbolic links, whose targets are values and not paths. A link is written and read with one system
 * call each, and is never incomplete. So a socket's `listen` and `connect`, which can't wait for anything, can use it,
 * and no process has a copy that could be out of date.
 *
 *     tcp-127.10.16.1:5555  ->  41234 812              process 812 serves that address on 127.0.0.1:41234
 *     tcp-127.10.128.7:80   ->  41240 0                nobody listens now; this port is tried first the next time
 *     from-tcp-50001-41234  ->  127.10.16.2:50001 815  the client that connects from port 50001 to 41234
 *     from-udp-50002        ->  127.10.16.2:53 815     the sender of datagrams from port 50002
 *
 * A process that is killed leaves its links behind, so a link only counts while its process runs.
 *
 * Rejected: aliases of `lo0` need `sudo` for each pod and Service. Other ports in the objects would make manifests
 * differ from those for a real cluster. Ports computed from the address may be taken. And a relay in the cluster's
 * process would add a hop to all traffic, and end with that process.
 *
 * @format the embedded cluster: `live/ports/`
 * If the machine has only one loopback address, symbolic links here map the cluster's addresses to ports of 127.0.0.1.
 * @since 0.1.0: older versions ignore the folder.
 */
import fs from "node:fs";
import type { PortMapLocation } from "../../machinery/address-plan.ts";
import { systemCode } from "../errors.ts";
import type { Address } from "../socket-address.ts";

// Copied before the preload wraps them: a pod whose disk fails on purpose must keep its network.
const { readdirSync, readlinkSync, renameSync, symlinkSync, unlinkSync } = fs;

export const LOCALHOST = "127.0.0.1";

/** The map of the cluster in `clusterDir`. The folder only exists if the cluster's addresses are virtual. */
export const portsFolder = (clusterDir: string): string => `${clusterDir}/live/ports`;

export type Protocol = "tcp" | "udp";

export interface Listener {
  /** The port of 127.0.0.1. */
  readonly port: number;
  /** False if the listener is gone, and `port` is only remembered for the next one. */
  readonly isOpen: boolean;
}

/** The ports of 127.0.0.1 that identify a sender: of a TCP connection both, of a UDP socket its own. */
export type Source = `tcp-${number}-${number}` | `udp-${number}`;

const NO_PID = 0;

export class PortMap {
  readonly location: PortMapLocation;
  readonly #prefix: string;

  constructor(location: PortMapLocation) {
    this.location = location;
    this.#prefix = `127.${location.net}.`;
  }

  contains(address: string): boolean {
    return address.startsWith(this.#prefix);
  }

  listener(protocol: Protocol, virtual: Address): Listener | undefined {
    const link = this.#readLink(keyOf(protocol, virtual));
    return link && { port: Number(link.value), isOpen: isRunning(link.pid) };
  }

  /**
   * The port of 127.0.0.1 to which traffic for `virtual` goes. Undefined if nobody listens. Every node is this machine,
   * so a node's address also leads to the machine's own programs.
   */
  portOf(protocol: Protocol, virtual: Address): number | undefined {
    const listener = this.listener(protocol, virtual);
    if (listener?.isOpen) return listener.port;
    // 127.<net>.1.0/24 is the range of the nodes (../addresses.ts).
    return virtual.address.startsWith(`${this.#prefix}1.`) ? virtual.port : undefined;
  }

  /** All virtual `address:port` pairs of `address` that have a listener. */
  listenersAt(protocol: Protocol, address: string): Address[] {
    return this.#keys()
      .filter((key) => key.startsWith(`${protocol}-${address}:`))
      .map((key) => parseAddress(key.slice(protocol.length + 1)))
      .filter((virtual) => this.listener(protocol, virtual)?.isOpen);
  }

  /** The virtual address whose listener has this port of 127.0.0.1. */
  virtualAddressOf(protocol: Protocol, port: number): Address | undefined {
    const virtuals = this.#keys().flatMap((key) =>
      key.startsWith(`${protocol}-`) ? parseAddress(key.slice(protocol.length + 1)) : [],
    );
    return virtuals.find(
      (virtual) => this.portOf(protocol, virtual) === port && this.listener(protocol, virtual)?.isOpen,
    );
  }

  open(protocol: Protocol, virtual: Address, port: number, pid = process.pid): void {
    this.#writeLink(keyOf(protocol, virtual), port, pid);
  }

  /** Makes `port` the first choice of the next listener. */
  prefer(protocol: Protocol, virtual: Address, port: number): void {
    this.#writeLink(keyOf(protocol, virtual), port, NO_PID);
  }

  /** Never throws. Remembers the port for the next listener, unless this one asked for port 0. */
  close(protocol: Protocol, virtual: Address, port: number): void {
    if (this.listener(protocol, virtual)?.port !== port) return;
    try {
      // The two ports are equal if the system chose the port, and then nobody will ask for it again.
      if (virtual.port === port) this.#removeLink(keyOf(protocol, virtual));
      else this.prefer(protocol, virtual, port);
    } catch {
      // The disk is full, or the cluster's folder is gone. Removing needs no space.
      this.#removeLink(keyOf(protocol, virtual));
    }
  }

  /** Undefined for programs outside of the cluster. */
  sender(source: Source): Address | undefined {
    const link = this.#readLink(`from-${source}`);
    return link && isRunning(link.pid) ? parseAddress(link.value) : undefined;
  }

  addSender(source: Source, { address, port }: Address): void {
    this.#writeLink(`from-${source}`, `${address}:${port}`, process.pid);
  }

  removeSender(source: Source): void {
    this.#removeLink(`from-${source}`);
  }

  /** Removes what ended processes have left, except the ports of the addresses that may get a listener again. */
  sweep(isInUse: (address: string) => boolean): void {
    for (const key of this.#keys()) {
      const address = /^(?:tcp|udp)-([\d.]+):\d+$/.exec(key)?.[1];
      if (address !== undefined && isInUse(address)) continue;
      if (!isRunning(this.#readLink(key)?.pid ?? process.pid)) this.#removeLink(key);
    }
  }

  #keys(): string[] {
    try {
      return readdirSync(this.location.dir);
    } catch {
      return [];
    }
  }

  #readLink(key: string): { readonly value: string; readonly pid: number } | undefined {
    try {
      const [value = "", pid] = readlinkSync(`${this.location.dir}/${key}`).split(" ");
      return { value, pid: Number(pid) };
    } catch {
      return undefined;
    }
  }

  #writeLink(key: string, value: string | number, pid: number): void {
    const path = `${this.location.dir}/${key}`;
    try {
      symlinkSync(`${value} ${pid}`, path);
    } catch (error) {
      if (systemCode(error) !== "EEXIST") throw error;
      const temporaryPath = `${path}.${Math.random().toString(36).slice(2)}`;
      symlinkSync(`${value} ${pid}`, temporaryPath);
      renameSync(temporaryPath, path);
    }
  }

  #removeLink(key: string): void {
    try {
      unlinkSync(`${this.location.dir}/${key}`);
    } catch {
      // It is gone already.
    }
  }
}

const keyOf = (protocol: Protocol, { address, port }: Address): string => `${protocol}-${address}:${port}`;

function parseAddress(text: string): Address {
  const [address = "", port] = text.split(":");
  return { address, port: Number(port) };
}

/** All processes of a cluster belong to one user. So a process that may not be signalled has only reused the pid. */
function isRunning(pid: number): boolean {
  try {
    return pid > NO_PID && process.kill(pid, 0);
  } catch {
    return false;
  }
}
