/**
 * Helpers to patch Node's sockets, so that a process uses the pod's own loopback address. If it listens on "any"
 * address or on localhost, it listens on the pod's address. If it connects to localhost, it connects to the pod. Its
 * connections come from the pod's address.
 *
 * This changes the handles under `net` and `dgram` (libuv's TCP and UDP), not their public functions. Every call ends
 * at a handle with a plain address: after all forms of options, name resolution, TLS, and attempts with several address
 * families. Wrapping `net.connect` and `Server.listen` was rejected, because localAddress would have to be chosen
 * before the name is resolved.
 */
import dgram from "node:dgram";
import net from "node:net";
import { NetworkError } from "../errors.ts";
import type { Address } from "../socket-address.ts";

/** The methods of a handle that take an address. All return 0 or a negative libuv error. */
export interface Handle {
  bind(address: string, port: number, flags?: number): number;
  bind6(address: string, port: number, flags?: number): number;
  connect(...args: unknown[]): number;
  connect6(...args: unknown[]): number;
  getsockname(into: object): number;
  getpeername(into: object): number;
  close(...args: unknown[]): unknown;
}

export interface TcpHandle extends Handle {
  listen(backlog: number): number;
  /** Closes the connection with RST. */
  reset(...args: unknown[]): unknown;
  onconnection(status: number, client?: TcpHandle): void;
  readStart(): number;
  readStop(): number;
  hasRef(): boolean;
  /** Whether the socket wants to read. `net` sets this, not the handle. */
  readonly reading?: boolean;
  readonly writeQueueSize: number;
  /** Only the handle of a TLS socket has this: the TCP handle below it. */
  readonly _parent?: TcpHandle;
}

/** The parts of `net.Socket` used here. With `resetAndClosing`, `destroy` sends RST, as in `resetAndDestroy`. */
export interface HandleOwner {
  destroy(error: Error): void;
  readonly destroyed: boolean;
  readonly writableEnded: boolean;
  resetAndClosing?: boolean;
}

/** The TCP handle of a socket, with or without TLS. */
export function tcpHandleOf(socket: object): TcpHandle | undefined {
  const handle = (socket as { readonly _handle?: TcpHandle | null })._handle;
  return handle?._parent ?? handle ?? undefined;
}

/**
 * The open socket that belongs to a handle. Node.js stores it under a symbol that it does not export. A socket that
 * tries several addresses closes a handle for each.
 */
export function ownerOf(handle: object | undefined): HandleOwner | undefined {
  const key = handle && Object.getOwnPropertySymbols(handle).find(({ description }) => description === "owner_symbol");
  const owner: unknown = key && Reflect.get(handle, key);
  const isOwner = typeof owner === "object" && owner !== null && "destroy" in owner && "destroyed" in owner;
  return isOwner && !owner.destroyed && tcpHandleOf(owner) === handle ? (owner as HandleOwner) : undefined;
}

export interface ConnectRequest {
  oncomplete(status: number, handle: unknown, request: ConnectRequest, readable: boolean, writable: boolean): void;
}

/**
 * `send` takes (request, buffers, count, port, address, hasCallback). On a connected socket, it takes (request,
 * buffers, count, hasCallback).
 */
export interface UdpHandle extends Handle {
  send(...args: unknown[]): number;
  send6(...args: unknown[]): number;
  disconnect(): number;
  recvStart(): number;
  /** A negative size is an error. */
  onmessage: (size: number, handle: UdpHandle, bytes?: Buffer, sender?: Address) => void;
}

const unspecified = new Set(["", "0.0.0.0", "::"]);
const localhost = new Set(["127.0.0.1", "::1", "::ffff:127.0.0.1"]);

/** The pod's IP if `address` is a wildcard or localhost; otherwise undefined. */
export function podIpIfLocal(address: string, podIp: string): string | undefined {
  return unspecified.has(address) || localhost.has(address) ? podIp : undefined;
}

/** On Linux, connecting to the unspecified address means localhost. */
export const localToPodIp = (address: string, podIp: string): string => podIpIfLocal(address, podIp) ?? address;

/** Makes `bind` and `bind6` use the pod's IPv4 address for wildcards and localhost. Returns the bound handles. */
export function patchBind(prototype: Handle, podIp: string): WeakSet<Handle> {
  const bound = new WeakSet<Handle>();
  const { bind, bind6 } = prototype;
  Object.assign(prototype, {
    bind(this: Handle, address: string, port: number, flags?: number): number {
      bound.add(this);
      return bind.call(this, podIpIfLocal(address, podIp) ?? address, port, flags);
    },
    bind6(this: Handle, address: string, port: number, flags?: number): number {
      bound.add(this);
      const own = podIpIfLocal(address, podIp);
      return own ? bind.call(this, own, port, 0) : bind6.call(this, address, port, flags);
    },
  });
  return bound;
}

/** The result of `send` for a datagram that is dropped on purpose: its size plus one, which means "sent at once". */
export function pretendSent([, buffers]: readonly unknown[]): number {
  const parts = Array.isArray(buffers) ? buffers : [];
  return parts.reduce((sum: number, part: { length: number }) => sum + part.length, 1);
}

const addressMethods = ["bind", "bind6", "connect", "connect6", "getsockname", "getpeername", "close"];

/** Node.js does not export the classes of its handles, so this and `udpPrototype` open a throwaway handle. */
export function tcpPrototype(): TcpHandle {
  const create: unknown = "_createServerHandle" in net ? net._createServerHandle : undefined;
  const handle: unknown = typeof create === "function" ? create("127.0.0.1", 0, 4) : undefined;
  const prototype = checkedPrototype(handle, [...addressMethods, "listen", "reset", "readStart", "readStop", "hasRef"]);
  (handle as TcpHandle).close();
  return prototype as TcpHandle;
}

export function udpPrototype(): UdpHandle {
  const socket = dgram.createSocket("udp4");
  const key = Object.getOwnPropertySymbols(socket).find(({ description }) => description === "state symbol");
  const state: unknown = key && Reflect.get(socket, key);
  const handle: unknown = typeof state === "object" && state !== null && "handle" in state ? state.handle : undefined;
  const prototype = checkedPrototype(handle, [...addressMethods, "send", "send6", "disconnect", "recvStart"]);
  socket.close();
  return prototype as UdpHandle;
}

function checkedPrototype(handle: unknown, methods: readonly string[]): object {
  const prototype: unknown = typeof handle === "object" && handle !== null ? Object.getPrototypeOf(handle) : undefined;
  if (
    typeof prototype === "object" &&
    prototype !== null &&
    methods.every((name) => typeof Reflect.get(prototype, name) === "function")
  )
    return prototype;
  throw new NetworkError(
    "UnsupportedRuntime",
    `Node.js ${process.version} does not have the socket handles that the pod network hooks into; run the cluster with Node.js 26`,
  );
}
