import { spawnSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { tempDir } from "@coracle/testing";
import { afterAll, beforeAll, expect, it } from "vitest";

const script = fileURLToPath(new URL("../k8s/setup.sh", import.meta.url));
const dir = tempDir(beforeAll, afterAll);
const KUBECTL = '#!/bin/sh\nif [ "$1" = get ]; then [ -n "$FOUND" ] && echo "$FOUND"; else echo "$1"; fi\n';
beforeAll(() => writeFileSync(join(dir, "kubectl"), KUBECTL, { mode: 0o755 }));

function setup(found: string, ...args: string[]) {
  const env = { PATH: `${dir}:${process.env.PATH}`, FOUND: found };
  return spawnSync("bash", [script, ...args], { env, encoding: "utf8" });
}

it.each([
  "persistentvolumeclaim/signer-key-mojave-signer-0",
  "secret/mojave-signer-keys",
  "secret/bitcoin-rpc",
  "configmap/mojave-custody",
])("setup.sh deletes a namespace with %s only if told to", (found) => {
  expect(setup(found)).toMatchObject({ status: 1, stdout: "", stderr: expect.stringContaining(found) });
  expect(setup(found, "--delete-keys")).toMatchObject({ status: 0, stdout: expect.stringMatching(/^delete\napply/) });
});

it("setup.sh needs no --delete-keys if the namespace has only the Secret of its own manifests", () => {
  expect(setup("secret/sequencer-secrets").stdout).toMatch(/^delete\napply/);
});

it("setup.sh deletes nothing if it can't list the namespace", () => {
  expect(setup("")).toMatchObject({ status: 1, stdout: "" });
});
