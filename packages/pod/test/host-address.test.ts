import { mkdtempSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { hostAddress } from "../src/host-address.ts";

it("is the pod's own address on the embedded cluster, and unknown on any other", () => {
  expect(hostAddress("127.10.16.1", 5555, {})).toEqual({ host: "127.10.16.1", port: 5555 });
  expect(hostAddress("10.0.0.1", 5555, {})).toBeUndefined();
});

it("is the port that stands for the pod's, where there is only one loopback address", () => {
  const env = { CORACLE_PORTS: mkdtempSync(join(tmpdir(), "pod-ports-")) };
  onTestFinished(() => rmSync(env.CORACLE_PORTS, { recursive: true }));
  symlinkSync("41234 812", join(env.CORACLE_PORTS, "tcp-127.10.16.1:5555"));
  expect(hostAddress("127.10.16.1", 5555, env)).toEqual({ host: "127.0.0.1", port: 41234 });
  expect(hostAddress("127.10.16.2", 5555, env)).toBeUndefined();
});
