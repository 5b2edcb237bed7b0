/** Which address a pod reports for itself, and where it looks for the others. */
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { ownProgram } from "@coracle/testing";
import { expect, it } from "vitest";
import { ownPodOf } from "../src/node/identity.ts";

const env = { NAMESPACE: "blue" };
const settings = {
  podName: "ring-1",
  podIp: "10.0.0.2",
  namespace: "blue",
  serviceName: "ring",
  clusterDomain: "cluster.local",
  advertise: undefined,
  rendezvous: undefined,
  port: 8090,
  initialClusterSize: 3,
  firstOrdinal: 0,
};

it("the first cluster consists of the StatefulSet's lowest ordinals, whatever the first ordinal is", () => {
  expect(ownPodOf(settings, env).founderNames).toEqual(["ring-0", "ring-1", "ring-2"]);
  expect(ownPodOf({ ...settings, firstOrdinal: 5 }, env).founderNames).toEqual(["ring-5", "ring-6", "ring-7"]);
});

it("a pod advertises its DNS name and its IP address, but no IP if an address is configured", () => {
  const address = "ring-1.ring.blue.svc.cluster.local:8090";
  expect(ownPodOf(settings, env)).toMatchObject({ address, at: "10.0.0.2:8090" });
  expect(ownPodOf({ ...settings, podIp: "fd00::2" }, env).at).toBe("[fd00::2]:8090");
  expect(ownPodOf({ ...settings, advertise: "outside:9000" }, env)).toMatchObject({
    address: "outside:9000",
    at: undefined,
  });
});

it.each([
  ["10.9.0.1:8090", "10.9.0.1:8090"],
  ["fd00::9:8090", "[fd00::9]:8090"],
  ["[fd00::9]:8090", "[fd00::9]:8090"],
  // Kubernetes leaves these variables unexpanded if the Service does not exist.
  ["$(RING_MEMBERS_SERVICE_HOST):$(RING_MEMBERS_SERVICE_PORT)", undefined],
])("takes %s as the rendezvous address: %s", (rendezvous, found) => {
  expect(ownPodOf({ ...settings, rendezvous }, env).rendezvous).toBe(found);
});

it("the command line's default endpoint is its own pod, also with an IPv6 address", async () => {
  const whitewater = ownProgram("systems/whitewater/bin/whitewater.js");
  const env = { PATH: process.env.PATH, POD_IP: "fd00::2", POD_NAME: "ring-1" };
  const { stdout } = await promisify(execFile)(process.execPath, [whitewater, "--help"], { env });
  expect(stdout).toContain('"[fd00::2]:8090"');
});
