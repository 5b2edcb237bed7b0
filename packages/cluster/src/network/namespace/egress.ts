/** Carries what a pod sends out of its namespace. On this machine's loopback, it comes from the pod's address. */

import { isLoopback } from "../addresses.ts";
import { NetworkError } from "../errors.ts";
import type { Flow } from "../policy/decide.ts";
import { HOST } from "../preload/host.ts";
import type { Address } from "../socket-address.ts";
import { coalesced } from "./coalesced.ts";
import {
  DNS_PORT,
  DNS_RELAY,
  LIST_FLOWS,
  type PodAddresses,
  TCP_RELAY,
  tcpDestination,
  UDP_RELAY,
  udpDestination,
} from "./rules.ts";
import type { Sandbox } from "./sandbox.ts";
import { ANY, bindUdp, connectTcp, LOCALHOST } from "./sockets.ts";
import type { Conditions, TcpRelay } from "./tcp-relay.ts";
import { relayDatagrams, type UdpRoute } from "./udp-relay.ts";

/** What both directions of a pod's traffic use. */
export interface RelayContext extends PodAddresses {
  readonly sandbox: Sandbox;
  readonly conditions: Conditions;
  readonly tcp: TcpRelay;
  /** Aborts when the pod's network is closed. */
  readonly signal: AbortSignal;
}

export async function startEgress(context: RelayContext): Promise<void> {
  const { sandbox, conditions, tcp, signal, dns } = context;
  const owned = <T extends { close(): unknown }>(listener: T): T => {
    if (signal.aborted) listener.close();
    else signal.addEventListener("abort", () => listener.close());
    return listener;
  };
  const server = owned(await sandbox.call("listenTcp", TCP_RELAY)).on("error", () => undefined);
  server.on("connection", (client) => {
    const dialled = tcpDestination(client.localAddress, client.remoteAddress);
    if (dialled === undefined) return void client.destroy();
    const { from, to, flow } = routeOf(context, dialled, "TCP");
    tcp.add(client, flow, () => connectTcp(from, to));
  });
  const openRoute = async (dialled: Address | undefined): Promise<UdpRoute> => {
    if (dialled === undefined) throw new NetworkError("PodNetworkFailed", "a datagram's destination is unknown");
    const { from, to, flow } = routeOf(context, dialled, "UDP");
    return { socket: await bindUdp({ address: from, port: 0 }), to, flow };
  };
  const listFlows = coalesced(() => sandbox.call("nft", LIST_FLOWS));
  relayDatagrams(owned(await sandbox.call("bindUdp", DNS_RELAY)), conditions, () =>
    openRoute({ address: dns, port: DNS_PORT }),
  );
  relayDatagrams(owned(await sandbox.call("bindUdp", UDP_RELAY)), conditions, async (sender) =>
    openRoute(udpDestination(await listFlows(), sender)),
  );
}

function routeOf({ podIp, dns, dnsPort }: PodAddresses, { address, port }: Address, protocol: Flow["protocol"]) {
  return {
    from: isLoopback(address) && address !== LOCALHOST ? podIp : ANY,
    to: {
      address: address === HOST.address ? LOCALHOST : address,
      port: address === dns && port === DNS_PORT ? dnsPort : port,
    },
    flow: { direction: "egress", peer: address, port, protocol } satisfies Flow,
  };
}
