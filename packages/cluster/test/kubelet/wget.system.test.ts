import { once } from "node:events";
import { createServer, type IncomingHttpHeaders } from "node:http";
import type { AddressInfo } from "node:net";
import { expect, it, onTestFinished } from "vitest";
import { wget } from "../../src/kubelet/programs/wget.ts";

it("wget sends the whole value of a header that contains colons", async () => {
  const received: IncomingHttpHeaders[] = [];
  const server = createServer(({ headers }, response) => {
    received.push(headers);
    response.end();
  }).listen(0, "127.0.0.1");
  onTestFinished(() => void server.close());
  await once(server, "listening");
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
  expect(await wget.run(["-q", "--spider", "--header", "Origin: http://shop.example:8080", url])).toBe(0);
  expect(received).toMatchObject([{ origin: "http://shop.example:8080" }]);
});
