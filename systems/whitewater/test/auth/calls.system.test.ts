import { expect, it } from "vitest";
import { requiredAccess } from "../../src/auth/required-access.ts";
import { servicePaths } from "../etcd/testing.ts";

it("the table of permissions has every call of the service definitions, and no other", () => {
  expect(servicePaths).toContain("/etcdserverpb.KV/Range");
  const health = ["/grpc.health.v1.Health/Check", "/grpc.health.v1.Health/Watch"];
  expect(Object.keys(requiredAccess).sort()).toEqual([...servicePaths, ...health].sort());
});
