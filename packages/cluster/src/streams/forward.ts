/** What port-forward over SPDY and over WebSocket share: parsing ports, error messages, and piping streams. */
import type { Duplex } from "node:stream";
import { messageOf } from "@coracle/base";
import type { PodRef } from "../kubelet/types.ts";
import { StatusError } from "../machinery/errors.ts";

/** @throws StatusError BadRequest */
export function readPort(text: string): number {
  const port = Number(text);
  if (Number.isInteger(port) && port >= 1 && port <= 65_535) return port;
  throw new StatusError("BadRequest", `unable to parse "${text}" as a port: expected 1-65535`);
}

/** The message that kubectl prints if the pod does not accept connections on that port. */
export const dialError = ({ namespace, name }: PodRef, port: number, cause: unknown): string =>
  `error forwarding port ${port} to pod ${namespace}/${name}: ${messageOf(cause)}`;

/**
 * Connects two streams. When one ends, the writing half of the other ends too. If one fails, the other is destroyed.
 * Resolves when both are finished.
 */
export async function pipeBothWays(a: Duplex, b: Duplex): Promise<void> {
  a.pipe(b);
  b.pipe(a);
  for (const [one, other] of [
    [a, b],
    [b, a],
  ] as const) {
    one.on("error", () => other.destroy());
    one.once("close", () => {
      if (!one.readableEnded || !one.writableFinished) other.destroy();
    });
  }
  await Promise.all([closed(a), closed(b)]);
}

const closed = (stream: Duplex): Promise<void> =>
  stream.closed ? Promise.resolve() : new Promise((resolve) => void stream.once("close", resolve));
