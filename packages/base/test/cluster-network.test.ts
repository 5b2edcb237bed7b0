import { writeFileSync } from "node:fs";
import { hostname } from "node:os";
import { join } from "node:path";
import { tempDir } from "@coracle/testing";
import { afterEach, beforeEach, expect, it } from "vitest";
import { clusterDomain, requestGuard, trustedNetworks } from "../src/request-guard.ts";

const folder = tempDir(beforeEach, afterEach);

const POD = { KUBERNETES_SERVICE_HOST: "10.96.0.1", POD_NAME: hostname().split(".")[0] };

it.each([
  ["::ffff:172.31.0.1", "10.0.0.1", undefined, true],
  ["100.64.0.1", "10.0.0.1", "none", true],
  ["fd00::1", "fd01::1", undefined, true],
  ["fe80::1%eth0", "fd01::1", undefined, true],
  ["172.32.0.1", "172.31.0.1", undefined, false],
  ["::ffff:203.0.113.1", "::ffff:10.0.0.1", undefined, false],
  ["2001:db8::1", "fd00::1", undefined, false],
  [undefined, undefined, undefined, false],
  ["2001:db8:0:1ff::1", "2001:db8:0:100::1", undefined, true],
  ["2001:db8:0:200::1", "2001:db8:0:100::1", undefined, false],
  ["::ffff:203.0.113.1", "::ffff:203.0.113.2", undefined, true],
  ["203.0.113.1", "203.0.113.2", "none", false],
  ["203.0.113.1", "10.0.0.1", "2001:db8::/32, 203.0.113.0/24", true],
  ["203.0.113.1", "10.0.0.1", "::/0", false],
])("%s at a pod with %s and TRUSTED_NETWORKS=%s is trusted: %s", (remoteAddress, localAddress, ranges, expected) => {
  expect(trustedNetworks(ranges, POD)({ remoteAddress, localAddress })).toBe(expected);
});

it("the neighbours of a machine are not trusted, also by a pod with hostNetwork", () => {
  for (const env of [{}, { ...POD, POD_NAME: "not-the-host-name" }])
    expect(trustedNetworks(undefined, env)({ remoteAddress: "203.0.113.1", localAddress: "203.0.113.2" })).toBe(false);
});

it.each(["203.0.113.0/", "203.0.113.0/33", "example.com"])("the range %s is refused", (range) => {
  expect(() => trustedNetworks(range)).toThrow(range);
});

it.each([
  ["shop.svc.k8s.example svc.k8s.example k8s.example ec2.internal", POD, "k8s.example"],
  ["svc.svc.k8s.example. svc.k8s.example.", POD, "k8s.example"],
  ["svc.corp.example corp.example", POD, "cluster.local"],
  ["shop.svc.k8s.example svc.k8s.example", {}, "cluster.local"],
  ["shop.svc.k8s.example svc.k8s.example", { ...POD, CLUSTER_DOMAIN: "set.example" }, "set.example"],
])("the cluster's domain is found in the search list %s", (search, env, domain) => {
  const file = join(folder, "resolv.conf");
  writeFileSync(file, `nameserver 10.96.0.10\nsearch ${search}\n`);
  expect(clusterDomain(env, file)).toBe(domain);
});

it("a server answers to the names of Services in another cluster domain", () => {
  const guard = requestGuard({ env: { CLUSTER_DOMAIN: "k8s.example" } });
  expect(guard({ headers: { host: "rpc.shop.svc.k8s.example:8545" } })).toBeUndefined();
  expect(guard({ headers: { host: "www.k8s.example" } })?.status).toBe(421);
});
