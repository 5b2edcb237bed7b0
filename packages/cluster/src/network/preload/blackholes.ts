/**
 * Patches Node's sockets, so that a connection which a NetworkPolicy cuts off seems to lose all packets: its reads,
 * writes and closing go to a `Blackhole` (blackhole.ts). A handle is the libuv object under a `net.Socket`.
 * Writes are taken from the socket, above TLS, because TLS writes to its TCP handle without passing through JavaScript.
 * So does HTTP/2: what it sends is only held back by a peer that stops reading.
 */
import net from "node:net";
import { type TcpHandle, tcpHandleOf } from "../ports/handles.ts";
import { Blackhole } from "./blackhole.ts";
import { type Method, wrap } from "./wrap.ts";

type Callback = (error?: Error | null) => void;

interface Chunk {
  readonly chunk: string | Uint8Array;
  readonly encoding: BufferEncoding;
}

/** With more blackholed connections than this, closing one is no longer deferred. */
const MAX_BLACKHOLES = 1024;
/** Linux's delay of keep-alive probes, if the program gives none. */
const DEFAULT_KEEP_ALIVE_SECONDS = 7200;

export class Blackholes {
  readonly #byHandle = new Map<unknown, Blackhole>();
  readonly #keepAliveDelaysMs = new WeakMap<object, number>();

  constructor(prototype: TcpHandle) {
    this.#wrapReading(prototype);
    this.#wrapWriting();
    this.#wrapLifetime(prototype);
  }

  of(handle: unknown): Blackhole | undefined {
    return this.#byHandle.get(handle);
  }

  begin(handle: TcpHandle): void {
    const blackhole =
      this.of(handle) ??
      new Blackhole(handle, {
        keepAliveDelayMs: () => this.#keepAliveDelaysMs.get(handle),
        onOver: () => this.#byHandle.delete(handle),
      });
    this.#byHandle.set(handle, blackhole);
    blackhole.begin();
  }

  #wrapReading(prototype: TcpHandle): void {
    const blackholes = this;
    const unlessBlackholed = (readStart: Method): Method =>
      function () {
        const handle = this as TcpHandle;
        return blackholes.of(handle._parent ?? handle)?.isActive ? 0 : readStart.call(this);
      };
    wrap(prototype, "readStart", unlessBlackholed);
    // Patch TLS handles (they have a `_parent`) at first use: their class is private, and node:tls is slow to load.
    let hasWrappedTls = false;
    wrap(
      net.Socket.prototype,
      "_read",
      (read) =>
        function (size) {
          const handle = (this as { readonly _handle?: TcpHandle })._handle;
          if (!hasWrappedTls && handle?._parent) {
            wrap(Object.getPrototypeOf(handle), "readStart", unlessBlackholed);
            hasWrappedTls = true;
          }
          return read.call(this, size);
        },
    );
  }

  #wrapWriting(): void {
    const { _write: write, _writev: writev, _final: final } = net.Socket.prototype;
    const blackholeOf = (socket: net.Socket) => (this.#byHandle.size === 0 ? undefined : this.of(tcpHandleOf(socket)));
    const enqueue = (socket: net.Socket, blackhole: Blackhole, chunks: readonly Chunk[], callback: Callback): void => {
      const copy = Buffer.concat(
        chunks.map(({ chunk, encoding }) => (typeof chunk === "string" ? Buffer.from(chunk, encoding) : chunk)),
      );
      // A write counts as activity for `setTimeout`, although it does not arrive.
      (socket as { _unrefTimer?(): void })._unrefTimer?.();
      const send = (bytes: Buffer, sent: Callback): void =>
        write.call(socket, bytes, "buffer" as BufferEncoding, (error) => {
          if (error) socket.destroy(error);
          sent(error);
        });
      blackhole.write(copy, send, callback);
    };
    Object.assign(net.Socket.prototype, {
      _write(this: net.Socket, chunk: Chunk["chunk"], encoding: BufferEncoding, callback: Callback): void {
        const blackhole = blackholeOf(this);
        if (blackhole) enqueue(this, blackhole, [{ chunk, encoding }], callback);
        else write.call(this, chunk, encoding, callback);
      },
      _writev(this: net.Socket, chunks: Chunk[], callback: Callback): void {
        const blackhole = blackholeOf(this);
        if (blackhole) enqueue(this, blackhole, chunks, callback);
        else writev?.call(this, chunks, callback);
      },
      _final(this: net.Socket, callback: Callback): void {
        const blackhole = blackholeOf(this);
        if (blackhole) blackhole.afterWrites(() => final.call(this, callback));
        else final.call(this, callback);
      },
    });
  }

  #wrapLifetime(prototype: TcpHandle): void {
    const blackholes = this;
    for (const name of ["ref", "unref"] as const)
      wrap(
        prototype,
        name,
        (original) =>
          function () {
            blackholes.of(this)?.timer[name]();
            return original.call(this);
          },
      );
    wrap(
      prototype,
      "setKeepAlive",
      (original) =>
        function (...args) {
          const [isOn, delaySeconds] = args;
          const delaysMs = blackholes.#keepAliveDelaysMs;
          if (isOn) delaysMs.set(this as object, (Number(delaySeconds) || DEFAULT_KEEP_ALIVE_SECONDS) * 1000);
          else delaysMs.delete(this as object);
          return original.apply(this, args);
        },
    );
    for (const name of ["close", "reset"] as const)
      wrap(
        prototype,
        name,
        (original) =>
          function (...args) {
            const blackhole = blackholes.of(this);
            return blackhole
              ? blackholes.#close(this as TcpHandle, blackhole, name, args[0])
              : original.apply(this, args);
          },
      );
  }

  #close(handle: TcpHandle, blackhole: Blackhole, requested: "close" | "reset", callback: unknown): unknown {
    const closeMethod = blackhole.isBroken ? "reset" : requested;
    // A write that libuv has begun must be cancelled now, since TLS is about to free its buffer.
    if (!blackhole.isActive || handle.writeQueueSize > 0 || this.#byHandle.size > MAX_BLACKHOLES) {
      blackhole.abandon();
      return handle[closeMethod](callback);
    }
    blackhole.closeLater(closeMethod);
    if (typeof callback === "function") setImmediate(() => callback());
    return 0;
  }
}
