import { expect, it } from "vitest";
import { inOwnNamespace } from "../src/membership/copied-address.ts";

it.each([
  ["w-4.peers.original.svc.cluster.local:8090", "w-4.peers.copy.svc.cluster.local:8090"],
  ["w-4.other.original.svc.cluster.local:8090", "w-4.other.original.svc.cluster.local:8090"],
  ["10.0.0.4:8090", "10.0.0.4:8090"],
])("a copy looks for %s at %s", (recorded, expected) => {
  expect(inOwnNamespace(recorded, "w-0.peers.copy.svc.cluster.local:8090")).toBe(expected);
  expect(inOwnNamespace(recorded, undefined)).toBe(recorded);
});
