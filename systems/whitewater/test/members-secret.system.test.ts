/** A new cluster's members demand proof of each other, although nobody gave them a secret. */
import { existsSync } from "node:fs";
import { mkdir, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { setImmediate } from "node:timers/promises";
import { type KubeClient, KubeError } from "@coracle/kube";
import { silentLogger as logger } from "@coracle/pod";
import type { Raft } from "@coracle/raft";
import { tempDir } from "@coracle/testing";
import { afterEach, beforeEach, expect, it, onTestFinished } from "vitest";
import { membersSecret } from "../src/node/members-secret.ts";
import { PeerAuth } from "../src/node/peer-auth.ts";

const dir = tempDir(beforeEach, afterEach);

/** An API with one Secret, which the manifests created empty. */
function emptySecret() {
  let secret = { metadata: { name: "members", resourceVersion: "1" }, data: {} };
  return {
    get: async () => secret,
    replace: async (_: unknown, next: typeof secret) => {
      if (next.metadata.resourceVersion !== secret.metadata.resourceVersion) throw new KubeError("conflict", "late");
      secret = { ...next, metadata: { ...next.metadata, resourceVersion: `${secret.metadata.resourceVersion}1` } };
      return secret;
    },
  } as unknown as Pick<KubeClient, "get" | "replace">;
}

async function admissionOf(kube: Pick<KubeClient, "get" | "replace">, name: string, file?: string, isOptional = false) {
  const secret = membersSecret({ file, name: "members", kube, namespace: "x", logger });
  if (!secret) throw new RangeError("no secret");
  onTestFinished(() => secret.stop());
  const dataDir = join(dir, name);
  await mkdir(dataDir, { recursive: true });
  const peerAuth = await PeerAuth.open({ secret, dataDir, raftDir: join(dataDir, "raft"), isOptional, logger });
  return { peerAuth, isClosed: existsSync(join(dataDir, "members-proof")) };
}

/** A cluster of one member, which needs nobody's proof. */
const alone = { status: () => ({ id: "a", members: [{ id: "a" }] }) } as unknown as Pick<Raft, "status">;

it("the members' secret is generated once, and shared by pods that start together", async () => {
  const kube = emptySecret();
  const [a, b] = await Promise.all([admissionOf(kube, "a"), admissionOf(kube, "b")]);
  expect([a.isClosed, b.isClosed]).toEqual([true, true]);
  const mac = a.peerAuth.macs.make("asker", "who are you?");
  expect(b.peerAuth.macs.isValid(mac, "asker", "who are you?")).toBe(true);
  expect(b.peerAuth.macs.isValid(undefined, "asker", "who are you?")).toBe(false);
});

it("the members' secret is read from the mounted file while the API is unavailable", async () => {
  const away = { get: () => new Promise(() => {}) } as unknown as Pick<KubeClient, "get" | "replace">;
  const file = join(dir, "secret");
  await writeFile(file, "what only members know");
  const { peerAuth, isClosed } = await admissionOf(away, "a", file);
  expect(isClosed).toBe(true);
  expect(peerAuth.proof.secrets()).toEqual(["what only members know"]);
});

it("when peer authentication is optional, a member does not require it but can still provide it", async () => {
  const kube = emptySecret();
  for (const [isOptional, isClosed] of [
    [false, true],
    [true, false],
  ] as const) {
    const opened = await admissionOf(kube, "a", undefined, isOptional);
    expect(opened.isClosed).toBe(isClosed);
    expect(opened.peerAuth.macs.isValid(undefined, "answerer", "a member without a secret")).toBe(!isClosed);
    expect(opened.peerAuth.proof.isRequired?.()).toBe(isClosed);
    expect(opened.peerAuth.proof.secrets()).toHaveLength(1);
    await opened.peerAuth.check(alone);
    expect(opened.peerAuth.proof.isRequired?.()).toBe(isClosed);
  }
});

it("a member with an old disk enforces peer authentication before its marker file appears", async () => {
  await mkdir(join(dir, "a", "raft"), { recursive: true });
  const { peerAuth, isClosed } = await admissionOf(emptySecret(), "a");
  expect(isClosed).toBe(false);
  const checked = peerAuth.check(alone);
  while (!existsSync(join(dir, "a", "members-proof"))) await setImmediate();
  const isRequired = peerAuth.proof.isRequired?.();
  await checked;
  expect(isRequired).toBe(true);
});

it("a member that can't write the marker file for peer authentication retries at the next check", async () => {
  await mkdir(join(dir, "a", "raft"), { recursive: true });
  const { peerAuth } = await admissionOf(emptySecret(), "a");
  await rm(join(dir, "a"), { recursive: true });
  await peerAuth.check(alone);
  await mkdir(join(dir, "a"));
  await peerAuth.check(alone);
  expect([existsSync(join(dir, "a", "members-proof")), peerAuth.proof.isRequired?.()]).toEqual([true, true]);
});

it("a secret that is too short is ignored if there is a valid one, and is an error otherwise", async () => {
  const file = join(dir, "secret");
  await writeFile(file, "short");
  const { peerAuth } = await admissionOf(emptySecret(), "a", file);
  expect(peerAuth.proof.secrets()).toEqual([expect.stringMatching(/^[0-9a-f]{64}$/)]);
  const away = { get: () => new Promise(() => {}) } as unknown as Pick<KubeClient, "get" | "replace">;
  await expect(admissionOf(away, "b", file)).rejects.toThrow("a secret is too short");
});
