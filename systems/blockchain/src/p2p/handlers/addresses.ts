/**
 * Address gossip (`addr`, `getaddr`). In Kubernetes, service discovery matters more. This is how webservers learn of
 * each other, and how nodes outside a cluster are found.
 */
import { isIP } from "node:net";
import { LIMITS } from "../limits.ts";
import type { Handler, NetState } from "../net-state.ts";
import type { Peer } from "../peer.ts";
import type { AddressesBody, TimedAddress } from "../wire/types.ts";

const DAY_SECONDS = 86_400;

/** Answers once per connection, and only peers that connected to us. Otherwise anybody could map the network. */
export const onGetAddr: Handler<object> = (net, peer) => {
  if (!peer.isInbound || peer.hasSentAddresses) return;
  peer.hasSentAddresses = true;
  const nowSeconds = Math.floor(net.clock.wall() / 1000);
  const addresses = net.knownPeers
    .entries()
    .filter(({ host, lastSeenMs }) => isIP(host) !== 0 && lastSeenMs !== undefined)
    .slice(0, LIMITS.addresses - 1)
    .map(
      ({ host, port, services, lastSeenMs = 0 }): TimedAddress => ({
        host,
        port,
        services,
        time: nowSeconds - Math.round((net.clock.now() - lastSeenMs) / 1000),
      }),
    );
  const own = net.externalHost;
  if (own !== undefined) addresses.push({ host: own, port: net.listenPort, services: net.services, time: nowSeconds });
  if (addresses.length > 0) peer.send({ command: peer.wantsAddrV2 ? "addrv2" : "addr", addresses });
};

/** Addresses are not passed on, since every node asks for them itself. So wrong ones do not spread. */
export const onAddresses: Handler<AddressesBody> = (net, peer, { addresses }) => {
  if (addresses.length > LIMITS.addresses) return net.punish(peer, "too many addresses");
  const oldest = Math.floor(net.clock.wall() / 1000) - DAY_SECONDS;
  for (const { host, port, services, time } of addresses)
    if (port > 0 && time > oldest && isReachable(host)) net.knownPeers.add(host, port, "gossip", { services });
  endIfDone(net, peer, addresses.length);
};

/** An addr-fetch connection ends once the peer has sent more than its own address. */
const endIfDone = (net: NetState, peer: Peer, count: number): void => {
  if (peer.kind === "addresses" && count > 1) net.disconnect(peer, "addrfetch connection completed");
};

const isReachable = (host: string): boolean => isIP(host) !== 0 && host !== "0.0.0.0" && host !== "::";
