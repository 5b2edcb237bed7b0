/** The status line and headers of a response, for proxies that write to the client's socket themselves. */
import type { IncomingMessage } from "node:http";

/** `headers` has names and values in turn. Node reads headers as Latin-1, so their bytes stay the same. */
export function responseHead(
  { statusCode = 502, statusMessage = "" }: IncomingMessage,
  headers: readonly string[],
): Buffer {
  const lines = headers.flatMap((name, index) => (index % 2 === 0 ? [`${name}: ${headers[index + 1]}`] : []));
  return Buffer.from(`${[`HTTP/1.1 ${statusCode} ${statusMessage}`, ...lines].join("\r\n")}\r\n\r\n`, "latin1");
}
