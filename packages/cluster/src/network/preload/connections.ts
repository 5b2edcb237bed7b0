/**
 * Tracks the open TCP connections of this process, so that changes of NetworkPolicies apply to them. One that becomes
 * forbidden is either reset or blackholed: stalled, as if all its packets were lost.
 */
import { constants } from "node:os";
import { SystemError } from "../errors.ts";
import type { Flow } from "../policy/decide.ts";
import { ownerOf, type TcpHandle } from "../ports/handles.ts";
import type { Blackholes } from "./blackholes.ts";
import type { PolicyGuard } from "./guard.ts";

interface Connection {
  readonly flow: Flow;
  wasPeerEverPod: boolean;
}

/** After this many new connections, entries of closed sockets are removed. */
const SWEEP_EVERY = 256;

/** Holds sockets weakly, since nothing here notices when they are closed. */
export class Connections {
  readonly #connections = new Map<WeakRef<TcpHandle>, Connection>();
  readonly #guard: PolicyGuard;
  readonly #blackholes: Blackholes;
  #sinceSweep = 0;

  constructor(guard: PolicyGuard, blackholes: Blackholes) {
    this.#guard = guard;
    this.#blackholes = blackholes;
    guard.onChange(() => {
      for (const [handle, connection] of this.#sweep()) this.#enforce(handle, connection);
    });
  }

  add(handle: TcpHandle, flow: Flow): void {
    if (++this.#sinceSweep >= SWEEP_EVERY) this.#sweep();
    this.#connections.set(new WeakRef(handle), { flow, wasPeerEverPod: this.#guard.isPod(flow.peer) });
  }

  /**
   * Rejects a forbidden connection that the kernel has already accepted. The program never sees it. Unless a fault asks
   * for resets, the RST is deferred while the connection stays forbidden, as if packets were dropped.
   */
  reject(handle: TcpHandle, flow: Flow): void {
    if (!this.#guard.resets(flow)) {
      this.#blackholes.begin(handle);
      this.add(handle, flow);
    }
    handle.reset();
  }

  /** Drops closed connections, and returns the open ones. */
  #sweep(): (readonly [TcpHandle, Connection])[] {
    this.#sinceSweep = 0;
    return [...this.#connections].flatMap(([ref, connection]) => {
      const handle = ref.deref();
      if (handle && (ownerOf(handle) || this.#blackholes.of(handle))) return [[handle, connection] as const];
      this.#connections.delete(ref);
      return [];
    });
  }

  #enforce(handle: TcpHandle, connection: Connection): void {
    const { flow } = connection;
    const isPod = this.#guard.isPod(flow.peer);
    // A deleted pod drops out of the policies' allow lists. Reset then: a stall would hide that the peer is dead.
    const isPeerGone = connection.wasPeerEverPod && !isPod;
    connection.wasPeerEverPod ||= isPod;
    if (this.#guard.permits(flow)) this.#blackholes.of(handle)?.end();
    else if (isPeerGone || this.#guard.resets(flow)) this.#reset(handle);
    else if (ownerOf(handle)) this.#blackholes.begin(handle);
  }

  /**
   * Closes a connection so that both sides see an error. Closing it normally would send FIN, which means success. The
   * handle of a TLS socket can't be reset; there, the peer notices that the closing alert is missing.
   */
  #reset(handle: TcpHandle): void {
    this.#blackholes.of(handle)?.abandon();
    const owner = ownerOf(handle);
    if (owner === undefined) return;
    const isPlain = Reflect.get(owner, "_handle") === handle;
    if (isPlain && !owner.writableEnded) owner.resetAndClosing = true;
    owner.destroy(new SystemError("read", "ECONNRESET", -constants.errno.ECONNRESET));
  }
}
