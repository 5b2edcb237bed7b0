/** Relays datagrams across the border of a pod's namespace. As with NAT, each sender gets a socket on the other side. */
import type { Socket } from "node:dgram";
import { once } from "node:events";
import type { Flow } from "../policy/decide.ts";
import { addressKey } from "../proxy/messages.ts";
import type { Address } from "../socket-address.ts";
import type { Conditions } from "./tcp-relay.ts";

export interface UdpRoute {
  /** Bound on the other side. The relay closes it. */
  readonly socket: Socket;
  readonly to: Address;
  readonly flow: Flow;
}

/** For each listener. Beyond this, the sender that was silent for the longest time is forgotten. */
const MAX_SENDERS = 256;
/** How many datagrams of a listener may wait for a route or a delay. Further ones are dropped. */
const MAX_WAITING = 1024;

const ignore = (): undefined => undefined;

/** Relays until `server` is closed. If `findRoute` rejects, the datagram is dropped. */
export function relayDatagrams(
  server: Socket,
  conditions: Pick<Conditions, "permits" | "delayMs">,
  findRoute: (sender: Address) => Promise<UdpRoute>,
): void {
  const routes = new Map<string, Promise<UdpRoute>>();
  let waiting = 0;
  const forget = (key: string): void => {
    routes.get(key)?.then(({ socket }) => socket.close(), ignore);
    routes.delete(key);
  };
  const pass = async (pending: UdpRoute | Promise<UdpRoute>, bytes: Buffer, replyTo?: Address): Promise<void> => {
    if (waiting >= MAX_WAITING) return;
    waiting++;
    try {
      const { socket, flow } = await pending;
      const isIntoPod = flow.direction === (replyTo ? "egress" : "ingress");
      const delayMs = isIntoPod ? conditions.delayMs(flow.peer) : 0;
      if (delayMs > 0) await new Promise((resolve) => setTimeout(resolve, delayMs));
      if (!conditions.permits(flow)) return;
      if (replyTo) server.send(bytes, replyTo.port, replyTo.address, ignore);
      else socket.send(bytes, ignore);
    } catch {
      // There is no route, or its socket was closed meanwhile.
    } finally {
      waiting--;
    }
  };
  const open = async (sender: Address): Promise<UdpRoute> => {
    const route = await findRoute(sender);
    route.socket.on("error", ignore).on("message", (bytes) => pass(route, bytes, sender));
    await connect(route);
    return route;
  };
  server.on("error", ignore).once("close", () => [...routes.keys()].forEach(forget));
  server.on("message", (bytes, sender) => {
    const key = addressKey(sender);
    const route = routes.get(key) ?? open(sender);
    route.catch(() => routes.get(key) === route && routes.delete(key));
    routes.delete(key);
    const [oldest = ""] = routes.set(key, route).keys();
    if (routes.size > MAX_SENDERS) forget(oldest);
    void pass(route, bytes);
  });
}

async function connect({ socket, to }: UdpRoute): Promise<void> {
  try {
    socket.connect(to.port, to.address);
    await once(socket, "connect");
  } catch (error) {
    socket.close();
    throw error;
  }
}
