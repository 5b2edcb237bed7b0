/** Tracks the open TCP connections of this process, so that they can be closed when a new policy forbids them. */
import { constants } from "node:os";
import { SystemError } from "../errors.ts";
import type { Flow } from "../policy/decide.ts";
import type { PolicyGuard } from "./guard.ts";

/**
 * The parts of `net.Socket` that are used here. `resetAndDestroy` sets `resetAndClosing` before it destroys the socket.
 */
interface Owner {
  destroy(error: Error): void;
  readonly destroyed: boolean;
  readonly writableEnded: boolean;
  resetAndClosing?: boolean;
}

/** After this many new connections, entries of closed sockets are removed. */
const sweepEvery = 256;

/** Holds sockets weakly, since nothing here notices when they are closed. */
export class Connections {
  readonly #flows = new Map<WeakRef<object>, Flow>();
  #sinceSweep = 0;

  constructor(guard: PolicyGuard) {
    guard.onChange(() => this.#enforce(guard));
  }

  add(handle: object, flow: Flow): void {
    this.#flows.set(new WeakRef(handle), flow);
    if (++this.#sinceSweep < sweepEvery) return;
    this.#sinceSweep = 0;
    for (const ref of this.#flows.keys()) if (!ownerOf(ref.deref())) this.#flows.delete(ref);
  }

  #enforce(guard: PolicyGuard): void {
    for (const [ref, flow] of this.#flows) {
      if (guard.permits(flow)) continue;
      this.#flows.delete(ref);
      const handle = ref.deref();
      const owner = ownerOf(handle);
      if (handle && owner) cut(handle, owner);
    }
  }
}

/**
 * Closes a connection so that both sides see an error. Closing it normally would send FIN, which means success. The
 * handle of a TLS socket can't be reset; there, the peer notices that the closing alert is missing.
 */
function cut(handle: object, owner: Owner): void {
  const isPlain = Reflect.get(owner, "_handle") === handle;
  if (isPlain && !owner.writableEnded) owner.resetAndClosing = true;
  owner.destroy(connectionReset());
}

/** The open socket that belongs to a handle. Node.js stores it under a symbol that it does not export. */
export function ownerOf(handle: object | undefined): Owner | undefined {
  const key = handle && Object.getOwnPropertySymbols(handle).find(({ description }) => description === "owner_symbol");
  const owner: unknown = key && Reflect.get(handle, key);
  const isOwner = typeof owner === "object" && owner !== null && "destroy" in owner && "destroyed" in owner;
  return isOwner && !owner.destroyed ? (owner as Owner) : undefined;
}

/** The error that a program sees if the network loses its connection. */
const connectionReset = (): SystemError => new SystemError("read", "ECONNRESET", -constants.errno.ECONNRESET);
