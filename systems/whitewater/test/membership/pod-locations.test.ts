/** Where a pod looks for others, and in which order. */
import { expect, it } from "vitest";
import { PodLocations } from "../../src/membership/pod-locations.ts";

const peer = (n: number, host: string, terminating = false) => ({ id: `w-${n}`, host, port: 8090, terminating });

it("addresses from discovery come before self-reported ones, and terminating pods are not contacted", () => {
  let peers = [peer(0, "here"), peer(1, "new"), peer(2, "ending", true)];
  const locations = new PodLocations({ name: "w-0", address: "here:8090" }, () => peers);
  locations.noteDirect({ name: "w-1", address: "old:8090" });
  expect(locations.addressesOf("w-1")).toEqual(["new:8090", "old:8090"]);
  expect([...locations.contacts()].sort()).toEqual(["new:8090", "old:8090"]);
  // Names that are missing from an answer stay known, because the answer may be truncated.
  peers = [];
  expect(locations.addressesOf("w-1")).toEqual(["old:8090"]);
  expect(locations.contacts()).toEqual(["old:8090"]);
});

it("a pod's self-reported address wins over second-hand ones, and at most 256 are kept", () => {
  const locations = new PodLocations({ name: "w-0", address: "here:8090" }, () => []);
  locations.noteDirect({ name: "w-1", address: "own:8090" });
  locations.noteIndirect({ name: "w-1", address: "rumour:8090" });
  locations.noteDirect({ name: "w-0", address: "elsewhere:8090" });
  expect(locations.contacts()).toEqual(["own:8090"]);
  for (let n = 0; n < 1000; n++) locations.noteDirect({ name: `x-${n}`, address: `x-${n}:8090` });
  expect(locations.contacts()).toHaveLength(256);
  expect(locations.addressesOf("w-1")).toEqual([]);
});

it("a self-reported IP is tried before a possibly stale DNS name, and the rendezvous address is contacted", () => {
  let peers = [peer(1, "w-1.ring")];
  const locations = new PodLocations(
    { name: "w-0", address: "w-0.ring:8090", at: "10.0.0.1:8090" },
    () => peers,
    "10.9.0.1:8090",
  );
  expect(locations.contacts()).toEqual(["w-1.ring:8090", "10.9.0.1:8090"]);
  locations.noteDirect({ name: "w-1", address: "w-1.ring:8090", at: "10.0.0.2:8090" });
  expect(locations.addressesOf("w-1")).toEqual(["10.0.0.2:8090", "w-1.ring:8090"]);
  expect(locations.publicAddressOf("w-1")).toBe("w-1.ring:8090");
  expect(locations.known()).toContainEqual({ name: "w-1", address: "w-1.ring:8090", at: "10.0.0.2:8090" });
  // The Kubernetes API is the first to know that a pod has moved.
  peers = [peer(1, "10.0.0.3")];
  expect(locations.addressesOf("w-1")[0]).toBe("10.0.0.3:8090");
});
