/**
 * Listens on this machine, at the pod's address, wherever the pod listens in its namespace. So probes, Services and
 * other pods reach it like any pod, and are refused where it does not listen.
 */
import type { Socket as UdpSocket } from "node:dgram";
import type { AddressInfo, Server } from "node:net";
import { systemCode } from "../errors.ts";
import type { Flow } from "../policy/decide.ts";
import type { RelayContext } from "./egress.ts";
import type { Listener } from "./listeners.ts";
import { TCP_RELAY } from "./rules.ts";
import { ANY, bindUdp, LOCALHOST, listenTcp } from "./sockets.ts";
import { relayDatagrams } from "./udp-relay.ts";

const keyOf = ({ protocol, address, port }: Listener): string => `${address}:${port}/${protocol}`;

export class PublishedPorts {
  readonly #context: RelayContext;
  readonly #warn: (message: string) => void;
  /** Undefined while the port is not free on this machine. */
  readonly #servers = new Map<string, Server | UdpSocket | undefined>();

  constructor(context: RelayContext, warn: (message: string) => void) {
    this.#context = context;
    this.#warn = warn;
  }

  /** Calls must not overlap. */
  async update(listeners: readonly Listener[]): Promise<void> {
    const { podIp } = this.#context;
    const targets = listeners
      .filter(({ port }) => port !== TCP_RELAY.port)
      .map((each) => (each.address === ANY ? { ...each, address: podIp } : each))
      .filter(({ address, protocol }) => address === podIp || (address === LOCALHOST && protocol === "TCP"));
    const wanted = new Map(targets.map((target) => [keyOf(target), target]));
    for (const [key, server] of this.#servers) {
      if (wanted.has(key)) continue;
      server?.close();
      this.#servers.delete(key);
    }
    for (const [key, target] of wanted)
      if (!this.#servers.get(key)) this.#servers.set(key, await this.#publish(target));
  }

  /** The port of the pod's address at which port-forward reaches `port`. It differs for a server on 127.0.0.1. */
  forwardedPort(port: number): number {
    const server = this.#servers.get(keyOf({ protocol: "TCP", address: LOCALHOST, port }));
    return server ? (server.address() as AddressInfo).port : port;
  }

  async #publish(target: Listener): Promise<Server | UdpSocket | undefined> {
    try {
      return await (target.protocol === "TCP" ? this.#publishTcp(target) : this.#publishUdp(target));
    } catch (error) {
      const advice = "Stop the program that has this port on all addresses of this machine, or choose another port";
      if (!this.#servers.has(keyOf(target)))
        this.#warn(`Nothing outside the pod reaches ${keyOf(target)} (${systemCode(error)}). ${advice}`);
      return undefined;
    }
  }

  async #publishTcp(target: Listener): Promise<Server> {
    const { podIp, sandbox, tcp } = this.#context;
    const isPrivate = target.address === LOCALHOST;
    const server = await listenTcp({ address: podIp, port: isPrivate ? 0 : target.port });
    server.on("error", () => undefined);
    return server.on("connection", (client) => {
      const peer = client.remoteAddress;
      if (peer === undefined || (isPrivate && peer !== LOCALHOST)) client.destroy();
      else tcp.add(client, flowOf(peer, target), () => sandbox.call("connectTcp", peer, target));
    });
  }

  async #publishUdp(target: Listener): Promise<UdpSocket> {
    const { sandbox, conditions } = this.#context;
    const server = await bindUdp(target);
    relayDatagrams(server, conditions, async ({ address }) => ({
      socket: await sandbox.call("bindUdp", { address, port: 0 }),
      to: target,
      flow: flowOf(address, target),
    }));
    return server;
  }
}

const flowOf = (peer: string, { port, protocol }: Listener): Flow => ({ direction: "ingress", peer, port, protocol });
