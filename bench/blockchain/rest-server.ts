/**
 * The limit for the REST benchmark: Node's own HTTP server, which only returns an answer of the same size. argv: bytes.
 * It sends its port to the parent.
 */

import { createServer } from "node:http";
import type { AddressInfo } from "node:net";

const bytes = process.argv[2];
const body = Buffer.alloc(Number(bytes), "x");
const server = createServer((_, response) => {
  response.setHeader("content-type", "application/json; charset=utf-8");
  response.end(body);
}).listen(0, "127.0.0.1", () => process.send?.((server.address() as AddressInfo).port));
