import { expect, it } from "vitest";
import { isElsewhere, isSamePlace, locationOf } from "../src/location.ts";

/** Each letter stands for a certificate. */
function locationWith(bundle: string, POD_NAMESPACE = "shop") {
  const CLUSTER_CA = [...bundle]
    .map((each) => `-----BEGIN CERTIFICATE-----\n${each}\n-----END CERTIFICATE-----\n`)
    .join("");
  return locationOf({ name: "toy" }, { KUBERNETES_SERVICE_HOST: "api", CLUSTER_CA, POD_NAMESPACE });
}

it.each([
  ["A", "AB", true],
  ["AB", "B", true],
  ["AB", "CA", true],
  ["A", "B", false],
  ["AB", "CD", false],
])("the bundles %s and %s are of one cluster: %s", (before, after, isSame) => {
  const [a, b] = [locationWith(before), locationWith(after)];
  expect([isSamePlace(a, b), isElsewhere(b, a)]).toEqual([isSame, !isSame]);
  expect(isElsewhere(a, locationWith(after, "staging"))).toBe(true);
});

it("a location of 0.3.0, which has only the whole bundle's fingerprint, stays the same", () => {
  const { certificates: _, ...released } = locationWith("AB");
  expect(isSamePlace(released, locationWith("AB"))).toBe(true);
});
