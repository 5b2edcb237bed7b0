/** Patches Node's TCP handles to use the pod's address and to obey NetworkPolicies; see ../ports/handles.ts. */
import { constants } from "node:os";
import type { Flow } from "../policy/decide.ts";
import {
  type ConnectRequest,
  localToPodIp,
  ownerOf,
  patchBind,
  type TcpHandle,
  tcpPrototype,
} from "../ports/handles.ts";
import { announcedAddress } from "../ports/translate.ts";
import { Blackholes } from "./blackholes.ts";
import { Connections } from "./connections.ts";
import type { PolicyGuard } from "./guard.ts";
import { HOST } from "./host.ts";

/** libuv's error code for a timeout. */
const timedOut = -constants.errno.ETIMEDOUT;

export function patchTcp(podIp: string, guard: PolicyGuard): void {
  const prototype = tcpPrototype();
  const bound = patchBind(prototype, podIp);
  const connections = new Connections(guard, new Blackholes(prototype));
  const { connect, connect6, listen } = prototype;
  const listening = new WeakSet<TcpHandle>();
  const connectTo = function (this: TcpHandle, request: ConnectRequest, peer: string, port: number): number {
    const flow: Flow = { direction: "egress", peer, port, protocol: "TCP" };
    const attempt = (): number | undefined => {
      if (!guard.permits(flow)) return undefined;
      if (peer.startsWith("127.") && !bound.has(this)) this.bind(podIp, 0);
      connections.add(this, flow);
      return connect.call(this, request, peer === HOST.address ? "127.0.0.1" : peer, port);
    };
    return attempt() ?? retryUntilPermitted(this, request, attempt);
  };
  Object.assign(prototype, {
    connect(this: TcpHandle, request: ConnectRequest, address: string, port: number): number {
      // With virtual addresses, a port of 127.0.0.1 may belong to another pod (../ports/announce.ts).
      const announced = address === "127.0.0.1" ? announcedAddress({ address: podIp, port }) : undefined;
      return connectTo.call(this, request, announced?.address ?? localToPodIp(address, podIp), announced?.port ?? port);
    },
    connect6(this: TcpHandle, request: ConnectRequest, address: string, port: number): number {
      const target = localToPodIp(address, podIp);
      return target === podIp
        ? connectTo.call(this, request, target, port)
        : connect6.call(this, request, address, port);
    },
    listen(this: TcpHandle, backlog: number): number {
      // A second call only changes the backlog.
      if (listening.has(this)) return listen.call(this, backlog);
      listening.add(this);
      const accept = this.onconnection;
      this.onconnection = function (this: TcpHandle, status: number, client?: TcpHandle): void {
        const flow = client && incoming(client);
        if (flow && !guard.permits(flow)) connections.reject(client, flow);
        else {
          accept.call(this, status, client);
          if (flow) connections.add(client, flow);
        }
      };
      return listen.call(this, backlog);
    },
  });
}

/** The flow of an accepted connection. Undefined if it is already closed. */
function incoming(client: TcpHandle): Flow | undefined {
  const peer: { address?: string } = {};
  const own: { port?: number } = {};
  if (client.getpeername(peer) !== 0 || client.getsockname(own) !== 0) return undefined;
  return { direction: "ingress", peer: peer.address ?? "", port: own.port ?? 0, protocol: "TCP" };
}

/** How long a connection attempt hangs if its packets are dropped: about two minutes, as on Linux. */
const CONNECT_TIMEOUT_MS = 120_000;
const RETRY_MS = 250;

/**
 * Behaves as if packets were lost: the attempt is not refused, but repeated until it is permitted or times out. As with
 * a real attempt, this keeps the process alive. `attempt` returns libuv's status, or undefined while it is forbidden.
 */
function retryUntilPermitted(handle: TcpHandle, request: ConnectRequest, attempt: () => number | undefined): number {
  const until = performance.now() + CONNECT_TIMEOUT_MS;
  const timer = setInterval(() => {
    // The handle has no owning socket once the program has destroyed it.
    const status = ownerOf(handle) ? (attempt() ?? (performance.now() >= until ? timedOut : undefined)) : 0;
    if (status !== undefined) clearInterval(timer);
    if (status) request.oncomplete(status, handle, request, true, true);
  }, RETRY_MS);
  return 0;
}
