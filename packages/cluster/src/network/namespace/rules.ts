/**
 * The routes and nftables rules of a pod's network namespace. Pure.
 *
 * The namespace has only `lo`, and every address is local. What a program sends to another address than its pod's is
 * redirected to a socket of the relay. Node.js can't ask where it was meant to go (SO_ORIGINAL_DST), so NAT tells it,
 * with addresses of the reserved block 240.0.0.0/4:
 *
 * - A TCP connection arrives from the address that was dialled, at 240.0.x.y, where x.y is the port that was dialled.
 * - A UDP socket does not learn at which address a datagram arrived. So each flow gets a random source, and the set
 *   `flows` has its destination. Asking for it takes a process, which DNS avoids by a socket of its own.
 *
 * The relay accepts every connection. So the chain `listeners` lets through only those that would succeed; otherwise
 * `until nc -z db 5432` would not wait.
 */
import type { AddressPlan } from "../../machinery/address-plan.ts";
import type { Flow } from "../policy/decide.ts";
import { HOST } from "../preload/host.ts";
import type { Address } from "../socket-address.ts";
import type { Listener } from "./listeners.ts";
import { ANY, LOCALHOST } from "./sockets.ts";

export const TCP_RELAY: Address = { address: ANY, port: 1 };
export const UDP_RELAY: Address = { address: "240.1.0.1", port: 1 };
export const DNS_RELAY: Address = { address: "240.1.0.2", port: 1 };
const CLOSED_PORT = "240.1.0.3:2";
export const DNS_PORT = 53;

export interface PodAddresses extends Pick<AddressPlan, "dns" | "dnsPort"> {
  readonly podIp: string;
}

/** The first two octets, with their dots. */
const prefixOf = (address: string): string => address.replace(/\d+\.\d+$/, "");
const networkOf = (address: string): string => `${prefixOf(address)}0.0/16`;

/** For `ip -batch`. */
export const routes = (podIp: string): string => `link set lo up
address replace ${podIp}/32 dev lo
route replace local 127.0.0.0/8 dev lo src ${podIp} table local
route replace local default dev lo src ${podIp}
`;

/** The masks of `numgen` read the same in both byte orders, since nft does not convert its number. */
export const baseRules = ({ podIp, dns, dnsPort }: PodAddresses): string => `add table ip coracle
delete table ip coracle
table ip coracle {
  set flows {
    type ipv4_addr . inet_service . ipv4_addr . inet_service; flags dynamic, timeout; timeout 10s; size 65535;
  }
  chain relay {
    meta l4proto tcp dnat to @th,0,32 & 0xffff | 0xf0000000 : ${TCP_RELAY.port}
    meta l4proto udp dnat to ${UDP_RELAY.address}:${UDP_RELAY.port}
  }
  chain listeners {
  }
  chain output {
    type nat hook output priority -100;
    ip daddr { ${podIp}, 224.0.0.0/3 } accept
    ip daddr ${dns} udp dport { ${DNS_PORT}, ${dnsPort} } dnat to ${DNS_RELAY.address}:${DNS_RELAY.port}
    ip daddr ${dns} tcp dport { ${DNS_PORT}, ${dnsPort} } goto relay
    jump listeners
    ip daddr { ${networkOf(podIp)}, ${HOST.address} } meta l4proto tcp dnat to ${CLOSED_PORT}
    ip daddr ${networkOf(LOCALHOST)} ip daddr != ${HOST.address} accept
    goto relay
  }
  chain postrouting {
    type nat hook postrouting priority 100;
    ip daddr 240.0.0.0/16 snat to ct original ip daddr
    ip daddr ${UDP_RELAY.address} snat to numgen random mod 0xffffffff & 0x00ffff00 | 0xf10000f1
  }
  chain input {
    type filter hook input priority 0;
    ip daddr ${UDP_RELAY.address} udp dport ${UDP_RELAY.port} update @flows { ip saddr . udp sport . ct original ip daddr . ct original proto-dst }
  }
}
`;

export interface ListenerRuleInputs {
  readonly podIp: string;
  readonly hostListeners: readonly Listener[];
  /** At these ports, 127.0.0.1 is the pod even if the machine has a server there. */
  readonly ownPorts: ReadonlySet<number>;
  permits(flow: Flow): boolean;
}

/** Replaces the chain `listeners`. The same inputs in any order give the same text. */
export function listenerRules(inputs: ListenerRuleInputs): string {
  const rules = new Set(inputs.hostListeners.flatMap((listener) => rulesFor(listener, inputs)));
  const additions = [...rules].sort().map((rule) => `add rule ip coracle listeners ${rule}\n`);
  return `flush chain ip coracle listeners\n${additions.join("")}`;
}

function rulesFor({ protocol, address, port }: Listener, { podIp, ownPorts, permits }: ListenerRuleInputs): string[] {
  const rule = (to: string, isPermitted = true): string =>
    `ip daddr ${to} ${protocol.toLowerCase()} dport ${port} ${isPermitted ? "goto relay" : "drop"}`;
  const checked = (peer: string): string => rule(peer, permits({ direction: "egress", peer, port, protocol }));
  const local = address === ANY ? LOCALHOST : address;
  const rules = local.startsWith(prefixOf(LOCALHOST)) && !ownPorts.has(port) ? [rule(local)] : [];
  if (protocol === "UDP") return rules;
  if (local === LOCALHOST) rules.push(checked(HOST.address));
  if (address === ANY) rules.push(rule(networkOf(podIp)));
  if (address.startsWith(prefixOf(podIp)) && address !== podIp) rules.push(checked(address));
  return rules;
}

/** What the program dialled, from the addresses of the connection that the relay accepted. */
export function tcpDestination(localAddress = "", remoteAddress = ""): Address | undefined {
  const [, high, low] = /^240\.0\.(\d+)\.(\d+)$/.exec(localAddress) ?? [];
  return high && remoteAddress ? { address: remoteAddress, port: Number(high) * 256 + Number(low) } : undefined;
}

export const LIST_FLOWS = "list set ip coracle flows\n";

/** Where the datagrams from `source` were sent, from the output of `LIST_FLOWS`. */
export function udpDestination(flows: string, source: Address): Address | undefined {
  const [, rest = ""] = flows.split(`${source.address} . ${source.port} . `);
  const [, address, port] = /^([\d.]+) \. (\d+)/.exec(rest) ?? [];
  return address ? { address, port: Number(port) } : undefined;
}
