/**
 * The addresses of one cluster. Each cluster owns a network 127.<net>.0.0/16, so several clusters can run on one
 * machine. It contains: 127.<net>.0.1 API server, 127.<net>.0.10 DNS, 127.<net>.1.0/24 nodes,
 * 127.<net>.2.0-127.<net>.15.255 ClusterIPs of ServiceCIDRs that users add, 127.<net>.16.0-127.<net>.127.255 pods,
 * 127.<net>.128.0-127.<net>.239.255 ClusterIPs, 127.<net>.240.0-127.<net>.255.254 load balancers. Addresses that end in
 * .0 or .255 are not used.
 */
export interface AddressPlan {
  /** Only set if the addresses are virtual and mapped to ports of 127.0.0.1: where that map is. */
  readonly ports?: PortMapLocation;
  readonly apiServer: string;
  readonly dns: string;
  /** The UDP and TCP port of the DNS server: 53 if it is available, otherwise 5353. */
  readonly dnsPort: number;
  /** Usually `cluster.local`. */
  readonly domain: string;
  node(index: number): string;
  /** The ranges from which addresses are allocated. */
  readonly pods: AddressRange;
  readonly services: AddressRange;
  /** Used only by ServiceCIDRs that users add. */
  readonly moreServices: AddressRange;
  readonly loadBalancers: AddressRange;
}

export interface AddressRange {
  readonly size: number;
  /** The address at `index`, where 0 <= index < size. */
  at(index: number): string;
  contains(address: string): boolean;
}

/** What a process needs to open the map from virtual addresses to ports (network/ports/port-map.ts). */
export interface PortMapLocation {
  readonly dir: string;
  /** The virtual addresses are those of 127.<net>.0.0/16. */
  readonly net: number;
}
