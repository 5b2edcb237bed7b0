import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { expect, it, onTestFinished } from "vitest";
import { askMembership } from "../src/http/dial.ts";

it("a pod that asks many addresses at once causes no warning about listeners", async () => {
  const server = createServer((_, response) => response.writeHead(503).end("not yet")).listen(0, "127.0.0.1");
  await once(server, "listening");
  const { signal } = new AbortController();
  const warnings = [];
  const note = (warning) => warning.target === signal && warnings.push(warning.name);
  process.on("warning", note);
  onTestFinished(() => {
    process.off("warning", note);
    server.close();
  });
  const ask = () => askMembership(`127.0.0.1:${(server.address() as AddressInfo).port}`, {}, undefined, signal);
  await Promise.all(Array.from({ length: 12 }, () => expect(ask()).rejects.toMatchObject({ code: "unreachable" })));
  expect(warnings).toEqual([]);
});
