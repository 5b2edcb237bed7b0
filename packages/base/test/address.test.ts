import { expect, it } from "vitest";
import { joinHostPort } from "../src/address.ts";

it.each([
  ["10.0.0.1", "10.0.0.1:80"],
  ["pod.example", "pod.example:80"],
  ["fd00::1", "[fd00::1]:80"],
  ["[fd00::1]", "[fd00::1]:80"],
])("the host %s and a port are joined to %s", (host, address) => {
  expect(joinHostPort(host, 80)).toBe(address);
});
