/** Patches Node's UDP handles to use the pod's address and to obey NetworkPolicies; see ../ports/handles.ts. */

import { localToPodIp, patchBind, podIpIfLocal, pretendSent, type UdpHandle, udpPrototype } from "../ports/handles.ts";
import type { Address } from "../socket-address.ts";
import type { PolicyGuard } from "./guard.ts";
import { UdpConntrack } from "./udp-conntrack.ts";

/** Positions in the arguments of a handle's `send`. A connected socket passes neither. */
const [SEND_PORT, SEND_ADDRESS] = [3, 4];

export function patchUdp(podIp: string, guard: PolicyGuard): void {
  const prototype = udpPrototype();
  const conntrack = new UdpConntrack(guard);
  const connected = new WeakMap<UdpHandle, Address>();
  patchBind(prototype, podIp);
  const { connect, connect6, send, send6, recvStart } = prototype;
  const maySend = (handle: UdpHandle, args: readonly unknown[]): boolean => {
    const peer =
      typeof args[SEND_ADDRESS] === "string"
        ? { address: args[SEND_ADDRESS], port: Number(args[SEND_PORT]) }
        : connected.get(handle);
    return !peer || conntrack.permits(handle, "egress", peer, peer.port);
  };
  Object.assign(prototype, {
    connect(this: UdpHandle, address: string, port: number): number {
      connected.set(this, { address: localToPodIp(address, podIp), port });
      return connect.call(this, localToPodIp(address, podIp), port);
    },
    connect6(this: UdpHandle, address: string, port: number): number {
      const target = localToPodIp(address, podIp);
      return target === podIp ? connect.call(this, target, port) : connect6.call(this, address, port);
    },
    send(this: UdpHandle, ...args: unknown[]): number {
      const sendArgs = withPodAddress(args, podIp);
      return maySend(this, sendArgs) ? send.apply(this, sendArgs) : pretendSent(sendArgs);
    },
    send6(this: UdpHandle, ...args: unknown[]): number {
      const sendArgs = withPodAddress(args, podIp);
      return sendArgs === args ? send6.apply(this, args) : send.apply(this, sendArgs);
    },
    recvStart(this: UdpHandle): number {
      const deliver = this.onmessage;
      const own: { port?: number } = {};
      this.onmessage = (size, handle, bytes, sender) => {
        if (own.port === undefined) handle.getsockname(own);
        const isPermitted = !sender || conntrack.permits(handle, "ingress", sender, own.port ?? 0);
        if (isPermitted) deliver(size, handle, bytes, sender);
      };
      return recvStart.call(this);
    },
  });
}

function withPodAddress(args: unknown[], podIp: string): unknown[] {
  const address = args[SEND_ADDRESS];
  const own = typeof address === "string" ? podIpIfLocal(address, podIp) : undefined;
  return own ? args.with(SEND_ADDRESS, own) : args;
}
