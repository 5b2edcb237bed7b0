import { randomBytes } from "node:crypto";
import { type KubeClient, KubeError } from "@coracle/kube";
import type { Secret } from "kubernetes-types/core/v1.js";
import { expect, test } from "vitest";
import { ensureSecret } from "../src/ensure-secret.ts";

const base64 = (text: string): string => Buffer.from(text).toString("base64");

/** An API with one Secret, whose versions it checks as Kubernetes does. */
function api(data: Readonly<Record<string, string>> | undefined) {
  let version = 1;
  let secret: Secret | undefined = data && { metadata: { name: "keys" }, data: { ...data } };
  const writes: string[] = [];
  const kube = {
    async get() {
      if (!secret) throw new KubeError("not-found", 'secrets "keys" not found');
      return { ...secret, metadata: { ...secret.metadata, resourceVersion: String(version) } };
    },
    async replace(_resource: unknown, object: Secret) {
      if (object.metadata?.resourceVersion !== String(version)) throw new KubeError("conflict", "changed meanwhile");
      version++;
      secret = object;
      writes.push(Object.keys(object.data ?? {}).join());
      return object;
    },
  } as unknown as Pick<KubeClient, "get" | "replace">;
  return { kube, writes, value: (key: string) => secret?.data?.[key] };
}

const make = { admin: () => randomBytes(8).toString("hex"), wallet: () => randomBytes(8).toString("hex") };

test("pods that start together agree on the same generated secrets, written once", async () => {
  const { kube, writes, value } = api({ other: base64("mine") });
  const seen = await Promise.all(Array.from({ length: 5 }, () => ensureSecret({ kube, name: "keys", make })));
  expect(new Set(seen.map((one) => JSON.stringify(one))).size).toBe(1);
  expect(seen[0]?.admin).toMatch(/^[0-9a-f]{16}$/);
  expect(value("admin")).toBe(base64(seen[0]?.admin ?? ""));
  expect(value("other")).toBe(base64("mine"));
  expect(writes).toEqual(["other,admin,wallet"]);
  expect(await ensureSecret({ kube, name: "keys", make })).toEqual(seen[0]);
});

test("the user's own values stay; empty ones and published defaults are filled in", async () => {
  const { kube, writes } = api({ admin: base64("my own"), wallet: "" });
  expect(await ensureSecret({ kube, name: "keys", make })).toEqual({ admin: "my own", wallet: expect.any(String) });
  expect(writes).toHaveLength(1);
  const isUnset = (value: string, key: string): boolean => key === "admin" && value === "my own";
  expect((await ensureSecret({ kube, name: "keys", make, isUnset })).admin).toMatch(/^[0-9a-f]{16}$/);
});

test("if the Secret is missing, the error says how to create it", async () => {
  await expect(ensureSecret({ kube: api(undefined).kube, name: "keys", make })).rejects.toMatchObject({
    code: "config",
    message: expect.stringContaining("apply the system's manifests"),
  });
});
