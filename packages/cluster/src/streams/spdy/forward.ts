/**
 * Port-forward over SPDY. For each connection, the client opens an error stream and a data stream with the same
 * `requestid`.
 */
import { dialError, pipeBothWays, readPort } from "../forward.ts";
import type { StreamContext } from "../types.ts";
import type { SpdyConnection } from "./connection.ts";
import type { SpdyStream } from "./stream.ts";

export const FORWARD_PROTOCOL = "portforward.k8s.io";

/** How much time may pass between the two streams of a pair, as in the kubelet. */
const STREAM_CREATION_TIMEOUT_MS = 30_000;

interface Pair {
  error?: SpdyStream;
  data?: SpdyStream;
  readonly timer: NodeJS.Timeout;
}

/** Forwards connections until the client disconnects. */
export function forwardOverConnection(context: StreamContext, connection: SpdyConnection): Promise<void> {
  const pairs = new Map<string, Pair>();
  connection.on("stream", (stream) => {
    const type = stream.headers.streamtype;
    if (type !== "error" && type !== "data") return void stream.destroy();
    const id = requestId(stream, type);
    const pair = pairs.get(id) ?? newPair(pairs, id);
    pair[type] = stream;
    if (!pair.error || !pair.data) return;
    clearTimeout(pair.timer);
    pairs.delete(id);
    void forward(context, pair.data, pair.error);
  });
  return new Promise((resolve) =>
    connection.once("close", () => {
      for (const { timer } of pairs.values()) clearTimeout(timer);
      resolve();
    }),
  );
}

/** Old clients send no id. Their error stream comes immediately before the data stream. */
const requestId = ({ headers, id }: SpdyStream, type: "error" | "data"): string =>
  headers.requestid ?? `stream ${type === "error" ? id : id - 2}`;

function newPair(pairs: Map<string, Pair>, id: string): Pair {
  const timer = setTimeout(() => {
    pairs.delete(id);
    pair.error?.destroy();
    pair.data?.destroy();
  }, STREAM_CREATION_TIMEOUT_MS).unref();
  const pair: Pair = { timer };
  pairs.set(id, pair);
  return pair;
}

async function forward({ kubelet, pod, signal }: StreamContext, data: SpdyStream, error: SpdyStream): Promise<void> {
  const port = data.headers.port ?? "";
  try {
    const target = await kubelet.dial(pod, readPort(port), signal);
    error.resume().end();
    await pipeBothWays(data, target);
  } catch (cause) {
    error.resume().end(dialError(pod, Number(port), cause));
    data.resume().end();
  }
}
