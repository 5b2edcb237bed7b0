/** Patches Node's UDP handles, so that virtual pod and Service addresses become ports of 127.0.0.1 (translate.ts). */

import type { Address } from "../socket-address.ts";
import { pretendSent, type UdpHandle, udpPrototype } from "./handles.ts";
import { LOCALHOST, type PortMap } from "./port-map.ts";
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

/** The state of a socket that is bound to a virtual address, or has sent to one. */
interface UdpSocketState {
  readonly map: PortMap;
  binding?: Binding;
  /** The socket itself is never connected, because its peer may get its port later, or get another one. */
  peer?: Address | undefined;
  /**
   * The ports of senders outside the cluster. A pod sees them at 127.0.0.1, which in a pod means the pod itself. So its
   * replies are addressed to its own IP, and `portFor` must send them to these ports instead.
   */
  readonly hostSenderPorts: Set<number>;
}

export function translateUdp(findMap: FindMap): void {
  const prototype = udpPrototype();
  const { bind, connect, disconnect, send, recvStart, close, getsockname, getpeername } = prototype;
  const states = new WeakMap<UdpHandle, UdpSocketState>();

  function stateOf(handle: UdpHandle, map: PortMap): UdpSocketState {
    const state = states.get(handle) ?? { map, hostSenderPorts: new Set() };
    states.set(handle, state);
    return state;
  }

  function isFree(port: number): boolean {
    const probe: UdpHandle = Reflect.construct(prototype.constructor, []);
    const status = bind.call(probe, LOCALHOST, port, 0);
    close.call(probe);
    return status === 0;
  }

  Object.assign(prototype, {
    bind(this: UdpHandle, address: string, port: number, flags?: number): number {
      const map = findMap(address);
      if (!map) return bind.call(this, address, port, flags);
      const wantedPort = port === 0 ? 0 : portToBind(map.listener("udp", { address, port }), isFree);
      if (wantedPort === undefined) return addressInUse;
      // Without flags: with `reuseAddr`, the system could choose a port that another virtual address has.
      const status = bind.call(this, LOCALHOST, wantedPort, 0);
      if (status !== 0) return status;
      const realPort = readSocketName(this, getsockname).port;
      const virtual = { address, port: port || realPort };
      stateOf(this, map).binding = { map, virtual, port: realPort };
      return statusOf(() => {
        map.addSender(`udp-${realPort}`, virtual);
        map.open("udp", virtual, realPort);
      });
    },
    connect(this: UdpHandle, address: string, port: number): number {
      const map = findMap(address);
      if (!map) return connect.call(this, address, port);
      stateOf(this, map).peer = { address, port };
      return 0;
    },
    disconnect(this: UdpHandle): number {
      const state = states.get(this);
      if (!state?.peer) return disconnect.call(this);
      state.peer = undefined;
      return 0;
    },
    send(this: UdpHandle, ...args: unknown[]): number {
      const [request, buffers, count, port, address] = args;
      const target = typeof address === "string" ? { address, port: Number(port) } : states.get(this)?.peer;
      const map = target && findMap(target.address);
      if (!target || !map) return send.apply(this, args);
      const state = stateOf(this, map);
      const realPort = portFor(state, target);
      if (realPort !== undefined) return send.call(this, request, buffers, count, realPort, LOCALHOST, args.at(-1));
      // This is how a connected socket learns that nobody listens.
      if (state.peer) setImmediate(() => states.has(this) && this.onmessage(connectionRefused, this));
      return pretendSent(args);
    },
    recvStart(this: UdpHandle): number {
      const deliver = this.onmessage;
      this.onmessage = (size, handle, bytes, sender) => {
        const state = states.get(handle);
        if (!state || !sender) return deliver(size, handle, bytes, sender);
        // Like the kernel, drop datagrams that don't come from the peer of a connected socket.
        if (state.peer && sender.port !== portFor(state, state.peer)) return;
        deliver(size, handle, bytes, { ...sender, ...(state.peer ?? virtualAddressOfSender(state, sender)) });
      };
      return recvStart.call(this);
    },
    close(this: UdpHandle, ...args: unknown[]): unknown {
      const binding = states.get(this)?.binding;
      states.delete(this);
      binding?.map.close("udp", binding.virtual, binding.port);
      binding?.map.removeSender(`udp-${binding.port}`);
      return close.apply(this, args);
    },
    getsockname: withVirtualAddress(getsockname, (handle: UdpHandle) => states.get(handle)?.binding?.virtual),
    getpeername(this: UdpHandle, into: object): number {
      const peer = states.get(this)?.peer;
      if (!peer) return getpeername.call(this, into);
      Object.assign(into, { ...peer, family: "IPv4" });
      return 0;
    },
  });
}

function portFor({ map, binding, hostSenderPorts }: UdpSocketState, target: Address): number | undefined {
  const isAnswer = target.address === binding?.virtual.address && hostSenderPorts.has(target.port);
  return map.portOf("udp", target) ?? (isAnswer ? target.port : undefined);
}

function virtualAddressOfSender({ map, hostSenderPorts }: UdpSocketState, sender: Address): Address | undefined {
  if (sender.address !== LOCALHOST) return undefined;
  const virtual = map.sender(`udp-${sender.port}`);
  if (!virtual) hostSenderPorts.add(sender.port);
  return virtual;
}
