/** TCP in pods; see handles.ts. */
import { constants } from "node:os";
import type { Flow } from "../policy/decide.ts";
import { Connections, ownerOf } from "./connections.ts";
import type { PolicyGuard } from "./guard.ts";
import { type ConnectRequest, type Handle, ownTarget, patchBind, type TcpHandle, tcpPrototype } from "./handles.ts";

/** libuv's error code for a timeout. */
const timedOut = -constants.errno.ETIMEDOUT;

export function patchTcp(podIp: string, guard: PolicyGuard): void {
  const prototype = tcpPrototype();
  const bound = patchBind(prototype, podIp);
  const connections = new Connections(guard);
  const { connect, connect6, listen } = prototype;
  const connectTo = function (this: Handle, request: ConnectRequest, peer: string, port: number): number {
    const flow: Flow = { direction: "egress", peer, port, protocol: "TCP" };
    if (!guard.permits(flow)) return drop(this, request);
    if (peer.startsWith("127.") && !bound.has(this)) this.bind(podIp, 0);
    connections.add(this, flow);
    return connect.call(this, request, peer, port);
  };
  Object.assign(prototype, {
    connect(this: Handle, request: ConnectRequest, address: string, port: number): number {
      return connectTo.call(this, request, ownTarget(address, podIp), port);
    },
    connect6(this: Handle, request: ConnectRequest, address: string, port: number): number {
      const target = ownTarget(address, podIp);
      return target === podIp
        ? connectTo.call(this, request, target, port)
        : connect6.call(this, request, address, port);
    },
    listen(this: TcpHandle, backlog: number): number {
      const accept = this.onconnection;
      this.onconnection = function (this: TcpHandle, status: number, client?: TcpHandle): void {
        const flow = client && incoming(client);
        const isPermitted = !flow || guard.permits(flow);
        if (!isPermitted) client?.close();
        else accept.call(this, status, client);
        if (isPermitted && client && flow) connections.add(client, flow);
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

/**
 * How long a dropped connection attempt hangs, unless the program gives up earlier. On Linux this takes about two
 * minutes.
 */
const dropMs = 120_000;
/** How often to check whether the program has given up. */
const checkMs = 250;

/**
 * Behaves as if packets were lost: the attempt is not refused, but times out in the end. As with a real attempt, this
 * keeps the process alive.
 */
function drop(handle: Handle, request: ConnectRequest): number {
  const until = performance.now() + dropMs;
  const timer = setInterval(() => {
    const isOver = performance.now() >= until;
    if (isOver || !ownerOf(handle)) clearInterval(timer);
    if (isOver) request.oncomplete(timedOut, handle, request, true, true);
  }, checkMs);
  return 0;
}
