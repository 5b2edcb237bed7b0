/** Patches Node's UDP handles to use the pod's address and to obey NetworkPolicies; see ../ports/handles.ts. */

import { ownAddress, ownTarget, patchBind, pretendSent, type UdpHandle, udpPrototype } from "../ports/handles.ts";
import type { Address } from "../socket-address.ts";
import type { PolicyGuard } from "./guard.ts";
import { UdpConntrack } from "./udp-conntrack.ts";

export function patchUdp(podIp: string, guard: PolicyGuard): void {
  const prototype = udpPrototype();
  const conntrack = new UdpConntrack(guard);
  const connected = new WeakMap<UdpHandle, Address>();
  patchBind(prototype, podIp);
  const { connect, connect6, send, send6, recvStart } = prototype;
  const isSent = (handle: UdpHandle, args: readonly unknown[]): boolean => {
    const peer = typeof args[4] === "string" ? { address: args[4], port: Number(args[3]) } : connected.get(handle);
    return !peer || conntrack.permits(handle, "egress", peer, peer.port);
  };
  Object.assign(prototype, {
    connect(this: UdpHandle, address: string, port: number): number {
      connected.set(this, { address: ownTarget(address, podIp), port });
      return connect.call(this, ownTarget(address, podIp), port);
    },
    connect6(this: UdpHandle, address: string, port: number): number {
      const target = ownTarget(address, podIp);
      return target === podIp ? connect.call(this, target, port) : connect6.call(this, address, port);
    },
    send(this: UdpHandle, ...args: unknown[]): number {
      const changed = withTarget(args, podIp);
      return isSent(this, changed) ? send.apply(this, changed) : pretendSent(changed);
    },
    send6(this: UdpHandle, ...args: unknown[]): number {
      const changed = withTarget(args, podIp);
      return changed === args ? send6.apply(this, args) : send.apply(this, changed);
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

function withTarget(args: unknown[], podIp: string): unknown[] {
  const address = args[4];
  const own = typeof address === "string" ? ownAddress(address, podIp) : undefined;
  return own ? args.with(4, own) : args;
}
