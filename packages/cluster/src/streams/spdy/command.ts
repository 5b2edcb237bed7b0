/**
 * exec and attach over SPDY, `v4.channel.k8s.io`. The client opens one stream for each channel and names the channel in
 * the header `streamtype`.
 */
import type { ExecSession } from "../../kubelet/types.ts";
import { type CommandRequest, openSession, pipeSession, readCommandRequest, resize } from "../command.ts";
import { StreamError } from "../errors.ts";
import type { StreamContext } from "../types.ts";
import type { SpdyConnection } from "./connection.ts";
import type { SpdyStream } from "./stream.ts";

export const COMMAND_PROTOCOL = "v4.channel.k8s.io";

/** How long a client may take to open its streams, as in the kubelet. */
const STREAM_CREATION_TIMEOUT_MS = 30_000;
/** Much longer than any message with the size of a terminal. */
const MAX_RESIZE_BYTES = 4096;

type StreamType = "error" | "stdin" | "stdout" | "stderr" | "resize";

/**
 * Starts the process first, then calls `upgrade` to create the connection. So errors in the request can still be
 * reported over HTTP.
 */
export async function commandOverSpdy(context: StreamContext, upgrade: () => SpdyConnection): Promise<void> {
  const request = readCommandRequest(context.query);
  const session = await openSession(context, request);
  const connection = upgrade();
  const streams = await awaitStreams(connection, expectedStreams(request));
  const status = streams.get("error");
  readSizes(streams.get("resize"), session);
  await pipeSession(session, {
    stdin: streams.get("stdin"),
    stdout: streams.get("stdout"),
    stderr: streams.get("stderr"),
    sendStatus: (result) => status?.end(JSON.stringify(result)),
  });
  await connection.end();
}

const expectedStreams = (request: CommandRequest): Set<StreamType> =>
  new Set([
    "error",
    ...(["stdin", "stdout", "stderr"] as const).filter((name) => request[name]),
    ...(request.tty ? (["resize"] as const) : []),
  ]);

/** Resolves when all `wanted` streams are open. Other streams are refused. */
function awaitStreams(connection: SpdyConnection, wanted: Set<StreamType>): Promise<Map<string, SpdyStream>> {
  const streams = new Map<string, SpdyStream>();
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => {
      reject(new StreamError("Timeout", `the client did not open its streams in ${STREAM_CREATION_TIMEOUT_MS} ms`));
      connection.close();
    }, STREAM_CREATION_TIMEOUT_MS).unref();
    connection.once("close", () => {
      clearTimeout(timer);
      reject(new StreamError("Reset", "the client left before its streams were open"));
    });
    connection.on("stream", (stream) => {
      const type = stream.headers.streamtype as StreamType;
      if (!wanted.delete(type)) return void stream.destroy();
      streams.set(type, stream);
      if (wanted.size > 0) return;
      clearTimeout(timer);
      resolve(streams);
    });
  });
}

/** The sizes are JSON objects that follow each other without a separator. */
function readSizes(stream: SpdyStream | undefined, session: ExecSession): void {
  let text = "";
  stream?.on("data", (chunk: Buffer) => {
    text += chunk.toString();
    for (let end = text.indexOf("}"); end !== -1; end = text.indexOf("}")) {
      resize(session, text.slice(0, end + 1));
      text = text.slice(end + 1);
    }
    if (text.length > MAX_RESIZE_BYTES) stream.destroy();
  });
}
