/** Runs one socket: the handshake, then a Connection. Enforces the idle timeout, and reports the close once. */
import { Socket } from "node:net";
import type { Channel } from "./channel.ts";
import { Connection } from "./connection.ts";
import { WireError } from "./errors.ts";
import { type Frame, FrameParser, FrameType, frameHeader } from "./frame.ts";
import { beginAccepting, beginDialling, type Handshake, isRequired, type Step, withoutProof } from "./handshake.ts";
import { type Hello, MAX_HELLO_BYTES } from "./hello.ts";
import type { WireHandlers, WireIdentity, WireLimits, WireProof } from "./options.ts";

export interface SessionContext {
  readonly ownHello: Hello;
  readonly limits: WireLimits;
  /** The secret or key by which peers authenticate each other. */
  readonly proof: WireProof | WireIdentity | undefined;
  readonly flushLater: (flush: () => void) => void;
  handlersOf(peer: string): WireHandlers;
  /** Returns `heardAt`, or a later time if the peer has announced since then that it is busy. */
  aliveAt(peer: string, heardAt: number): number;
  opened(connection: Connection, isProven: boolean): void;
  /** Called once per socket. `connection` is given if the handshake had succeeded. */
  closed(reason: Error, connection: Connection | undefined): void;
}

/** After a refusal, the socket stays open for this long, so that the other side can read the reason. */
const LINGER_MS = 1000;

/** `dialledId` is the peer's id if this side dialled, and undefined for an accepted socket. */
export function runSession(channel: Channel, context: SessionContext, dialledId: string | undefined): void {
  const { socket, head, speaksTls, binding } = channel;
  const { limits, proof } = context;
  const ownHello = speaksTls ? { ...context.ownHello, tls: true } : context.ownHello;
  let handshake: Handshake = () => ({});
  let connection: Connection | undefined;
  let isProven = false;
  let reason: Error | undefined;
  const parser = new FrameParser(() => (connection ? limits.maxFrameBytes : MAX_HELLO_BYTES));

  const finish = (error: Error) => {
    if (reason) return;
    reason = error;
    clearInterval(idleTimer);
    clearTimeout(handshakeTimer);
    connection?.close(error);
    if (error instanceof WireError && error.code === "refused") {
      socket.end();
      setTimeout(() => socket.destroy(), LINGER_MS).unref();
    } else socket.destroy();
    context.closed(error, connection);
  };
  const send = (type: FrameType, payload: Buffer) => {
    socket.write(Buffer.concat([frameHeader(type, 0, payload.length), payload]));
  };
  const applyStep = ({ answer, peer }: Step) => {
    if (answer) send(answer.type, answer.payload);
    if (!peer) return;
    isProven = peer.isProven;
    connection = new Connection(peer.id, socket, context.handlersOf(peer.id), limits, context.flushLater);
    clearTimeout(handshakeTimer);
    context.opened(connection, isProven);
  };
  const onFrame = (frame: Frame) => {
    // Ignore frames after a refusal: they could open a connection that already counts as closed.
    if (reason) return;
    if (frame.type === FrameType.refuse) finish(refusedBy(connection?.peer ?? dialledId, frame.payload));
    else if (connection) connection.handleFrame(frame);
    else applyStep(handshake(frame));
  };
  /** Any error ends the session. Until the handshake is done, the other side is told the reason. */
  const runOrClose = (action: () => void) => {
    try {
      action();
    } catch (error) {
      const cause = error instanceof Error ? error : new WireError("protocol", String(error));
      if (!connection && !reason) send(FrameType.refuse, Buffer.from(cause.message));
      finish(cause);
    }
  };
  let heardAt = performance.now();
  const onData = (chunk: Buffer) => {
    if (reason) return;
    heardAt = performance.now();
    runOrClose(() => parser.push(chunk, onFrame));
  };

  const handshakeTimer = setTimeout(
    () => finish(new WireError("timeout", "the handshake took too long")),
    limits.handshakeMs,
  );
  // Only received data is a sign of life. No ping is sent if data came within half of this interval.
  const checkEveryMs = Math.ceil(limits.idleMs / 3);
  let checkedAt = heardAt;
  const checkIdle = () => {
    const now = performance.now();
    // If this check is late, this process was blocked and read nothing. Don't count that time as the peer's silence.
    heardAt = Math.min(now, heardAt + Math.max(0, now - checkedAt - checkEveryMs));
    checkedAt = now;
    const silentMs = now - (connection ? context.aliveAt(connection.peer, heardAt) : heardAt);
    // Authentication may have become mandatory since this connection opened.
    if (connection && !isProven && isRequired(proof)) finish(withoutProof(connection.peer));
    else if (silentMs < limits.idleMs / 6) return;
    else if (silentMs < limits.idleMs) connection?.ping();
    else finish(new WireError("timeout", `silent for ${limits.idleMs} ms`));
  };
  const idleTimer = setInterval(checkIdle, checkEveryMs);
  idleTimer.unref();
  if (socket instanceof Socket) socket.setNoDelay(true);
  socket.on("data", onData);
  socket.on("error", (error) => finish(new WireError("unreachable", error.message, { cause: error })));
  // A socket from an HTTP server stays half open after the peer has ended, and would only close at the next write.
  for (const event of ["end", "close"])
    socket.on(event, () => finish(new WireError("unreachable", "the connection was closed")));
  runOrClose(() => {
    if (dialledId === undefined) handshake = beginAccepting(ownHello, proof, binding);
    else {
      const { first, onReply } = beginDialling(ownHello, dialledId, proof, binding);
      handshake = onReply;
      send(first.type, first.payload);
    }
  });
  if (head && head.length > 0) onData(Buffer.from(head));
}

const refusedBy = (peer: string | undefined, why: Buffer): WireError =>
  new WireError("refused", `${peer ?? "the peer"} refused this one: ${why.toString("utf8").slice(0, 1000)}`);
