/** Patches Node's TCP handles, so that virtual pod and Service addresses become ports of 127.0.0.1 (translate.ts). */

import type { Address } from "../socket-address.ts";
import { type ConnectRequest, type TcpHandle, tcpPrototype } from "./handles.ts";
import { LOCALHOST, type Source } from "./port-map.ts";
import {
  addressInUse,
  type Binding,
  connectionRefused,
  type FindMap,
  portToBind,
  readSocketName,
  statusOf,
  withVirtualAddress,
} from "./sockets.ts";

/** The methods of a handle return 0 or a negative libuv error, so `a() || b()` stops at the first error. */
export function translateTcp(findMap: FindMap): void {
  const prototype = tcpPrototype();
  const { bind, listen, connect, close, reset, getsockname, getpeername } = prototype;
  const bindings = new WeakMap<TcpHandle, Binding>();
  const peers = new WeakMap<TcpHandle, Address>();
  const unregisterOnClose = new WeakMap<TcpHandle, () => void>();

  /** libuv reports a port that is in use only when the socket listens. */
  function isFree(port: number): boolean {
    const probe: TcpHandle = Reflect.construct(prototype.constructor, [SERVER_HANDLE]);
    const status = bind.call(probe, LOCALHOST, port) || listen.call(probe, 1);
    close.call(probe);
    return status === 0;
  }

  function recordAccepted(client: TcpHandle, server: Binding): void {
    bindings.set(client, server);
    const sender = server.map.sender(`tcp-${readSocketName(client, getpeername).port}-${server.port}`);
    if (sender) peers.set(client, sender);
  }

  /** Tells the server who is connecting. This must come first, since the server may accept the connection at once. */
  function registerSender(handle: TcpHandle, { map, virtual, port }: Binding, serverPort: number): number {
    const source: Source = `tcp-${port}-${serverPort}`;
    unregisterOnClose.set(handle, () => map.removeSender(source));
    return statusOf(() => map.addSender(source, virtual));
  }

  const unregistering = (end: (...args: unknown[]) => unknown) =>
    function (this: TcpHandle, ...args: unknown[]): unknown {
      unregisterOnClose.get(this)?.();
      unregisterOnClose.delete(this);
      return end.apply(this, args);
    };

  Object.assign(prototype, {
    bind(this: TcpHandle, address: string, port: number, flags?: number): number {
      const map = findMap(address);
      if (!map) return bind.call(this, address, port, flags);
      const wantedPort = port === 0 ? 0 : portToBind(map.listener("tcp", { address, port }), isFree);
      if (wantedPort === undefined) return addressInUse;
      const status = bind.call(this, LOCALHOST, wantedPort, flags);
      const realPort = wantedPort || readSocketName(this, getsockname).port;
      if (status === 0) bindings.set(this, { map, virtual: { address, port: port || realPort }, port: realPort });
      return status;
    },
    listen(this: TcpHandle, backlog: number): number {
      const binding = bindings.get(this);
      const status = listen.call(this, backlog);
      // A second call only changes the backlog.
      if (!binding || status !== 0 || unregisterOnClose.has(this)) return status;
      const { map, virtual, port } = binding;
      const accept = this.onconnection;
      this.onconnection = function (this: TcpHandle, outcome: number, client?: TcpHandle): void {
        if (client) recordAccepted(client, binding);
        accept.call(this, outcome, client);
      };
      unregisterOnClose.set(this, () => map.close("tcp", virtual, port));
      return statusOf(() => map.open("tcp", virtual, port));
    },
    connect(this: TcpHandle, request: ConnectRequest, address: string, port: number): number {
      const map = findMap(address);
      if (!map) return connect.call(this, request, address, port);
      const serverPort = map.portOf("tcp", { address, port });
      if (serverPort === undefined) {
        setImmediate(() => request.oncomplete(connectionRefused, this, request, true, true));
        return 0;
      }
      peers.set(this, { address, port });
      const binding = bindings.get(this);
      return (
        (binding && registerSender(this, binding, serverPort)) || connect.call(this, request, LOCALHOST, serverPort)
      );
    },
    close: unregistering(close),
    reset: unregistering(reset),
    getsockname: withVirtualAddress(getsockname, (handle: TcpHandle) => bindings.get(handle)?.virtual),
    getpeername: withVirtualAddress(getpeername, (handle: TcpHandle) => peers.get(handle)),
  });
}

/** Node's `TCPConstants.SERVER`. */
const SERVER_HANDLE = 1;
