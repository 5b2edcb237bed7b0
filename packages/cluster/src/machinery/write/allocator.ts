/** Allocates addresses and node ports of Services, and records which service holds them. */
import { randomInt } from "node:crypto";
import type { AddressPlan, AddressRange } from "../address-plan.ts";
import { nodePortRange } from "../kinds/service/node-ports.ts";
import type { Allocations } from "../resources/kind.ts";
import type { ApiObject } from "../types.ts";

/** The first addresses are kept for services that ask for a fixed one, such as the API server's. */
const RESERVED_ADDRESSES = 16;

interface Pool {
  readonly holders: Map<string, string>;
  readonly size: number;
  readonly at: (index: number) => string;
}

const noneReserved = (_key: string): boolean => false;

/** Starts at a random place, so that a freed address is not given out again at once. */
function findFree({ holders, size, at }: Pool, first = 0, isReserved = noneReserved): string | undefined {
  const start = randomInt(size - first);
  for (let step = 0; step < size - first; step++) {
    const key = at(first + ((start + step) % (size - first)));
    if (!holders.has(key) && !isReserved(key)) return key;
  }
  return undefined;
}

/** What a service holds: addresses as they are, ports as `TCP/30080`. */
function allocationsOf(service: ApiObject): { addresses: string[]; ports: string[] } {
  const { clusterIPs = [], ports = [], healthCheckNodePort } = service.spec ?? {};
  const nodePorts = ports
    .filter((port: ApiObject) => port.nodePort)
    .map((port: ApiObject) => `${port.protocol ?? "TCP"}/${port.nodePort}`);
  return {
    addresses: clusterIPs.filter((address: string) => address !== "None" && address !== ""),
    ports: healthCheckNodePort ? [...nodePorts, `TCP/${healthCheckNodePort}`] : nodePorts,
  };
}

export class ServiceAllocator {
  readonly #addresses = new Map<string, string>();
  readonly #ports = new Map<string, string>();
  readonly #plan: AddressPlan;

  constructor(plan: AddressPlan) {
    this.#plan = plan;
  }

  /** Records what a stored service holds. */
  adopt(owner: string, service: ApiObject): void {
    const { addresses, ports } = allocationsOf(service);
    for (const address of addresses) this.#addresses.set(address, owner);
    for (const port of ports) this.#ports.set(port, owner);
  }

  /** Frees the addresses and ports that `before` held and `after` no longer holds. */
  releaseUnused(owner: string, before: ApiObject, after: ApiObject | undefined): void {
    const old = allocationsOf(before);
    const kept = after ? allocationsOf(after) : { addresses: [], ports: [] };
    release(this.#addresses, owner, old.addresses, kept.addresses);
    release(this.#ports, owner, old.ports, kept.ports);
  }

  /** Begins the allocations of one write. `release` frees them if the write fails. */
  begin(): Allocations & { release(): void } {
    const undo: (() => void)[] = [];
    const take = (holders: Map<string, string>, key: string, owner: string): boolean => {
      const holder = holders.get(key);
      if (holder !== undefined) return holder === owner;
      holders.set(key, owner);
      undo.push(() => holders.delete(key));
      return true;
    };
    return {
      hasAddress: (owner, address) => this.#addresses.get(address) === owner,
      takeAddress: (owner, ranges, isReserved, wanted) => {
        const address = wanted ?? this.#freeAddress(ranges, isReserved);
        if (address === undefined || isReserved(address)) return undefined;
        return take(this.#addresses, address, owner) ? address : undefined;
      },
      takeNodePort: (owner, protocol, wanted) => {
        const key = wanted === undefined ? this.#freePort(protocol) : `${protocol}/${wanted}`;
        return key !== undefined && take(this.#ports, key, owner) ? Number(key.split("/")[1]) : undefined;
      },
      release: () => {
        for (const step of undo.splice(0)) step();
      },
    };
  }

  #freeAddress(ranges: readonly AddressRange[], isReserved: (address: string) => boolean): string | undefined {
    for (const range of ranges) {
      const isUnusable = (address: string) => !range.contains(address) || isReserved(address);
      const first = range === this.#plan.services ? RESERVED_ADDRESSES : 0;
      const free = findFree({ holders: this.#addresses, size: range.size, at: range.at }, first, isUnusable);
      if (free !== undefined) return free;
    }
    return undefined;
  }

  #freePort(protocol: string): string | undefined {
    const { first, last } = nodePortRange;
    return findFree({ holders: this.#ports, size: last - first + 1, at: (index) => `${protocol}/${first + index}` });
  }
}

function release(holders: Map<string, string>, owner: string, old: readonly string[], kept: readonly string[]): void {
  for (const key of old) if (!kept.includes(key) && holders.get(key) === owner) holders.delete(key);
}
