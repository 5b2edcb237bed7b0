import { once } from "node:events";
import type { AddressInfo } from "node:net";
import { PassThrough } from "node:stream";
import { expect, it, onTestFinished } from "vitest";
import { WebSocketServer } from "ws";
import { pipeInPod, resultOf } from "../src/connection/pod-streams.ts";

it("exec distinguishes a command that failed from one that did not start", () => {
  const failure = { status: "Failure", message: "not found" };
  const details = { causes: [{ reason: "ExitCode", message: "1" }] };
  expect(resultOf({ status: "Success" }, "yes")).toEqual({ code: 0, output: "yes" });
  expect(resultOf({ ...failure, details }, "no")).toEqual({ code: 1, output: "no" });
  expect(resultOf(failure, "")).toEqual({ code: 126, output: "not found" });
});

it.each(["before", "after"])("a pipe rejects and disconnects if its input fails %s it connects", async (when) => {
  const server = new WebSocketServer({ host: "127.0.0.1", port: 0 });
  onTestFinished(() => server.close());
  await once(server, "listening");
  const cluster = {
    name: "c",
    server: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    skipTLSVerify: true,
  };
  const config = { getCurrentCluster: () => cluster, applyToHTTPSOptions: async () => {} };
  const input = new PassThrough();
  const fail = () => input.destroy(new Error("unreadable"));
  const closed = once(server, "connection").then(([socket]) => once(socket.on("message", fail), "close"));
  const piped = pipeInPod(config, {
    namespace: "n",
    pod: "p",
    container: "c",
    command: ["cat"],
    input,
    output: new PassThrough(),
  });
  if (when === "before") fail();
  else input.write("x");
  await expect(piped).rejects.toThrow("n/p: its input could not be read: unreadable");
  await closed;
});
