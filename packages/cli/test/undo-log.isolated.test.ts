import { once } from "node:events";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished, vi } from "vitest";
import type { ClusterRef } from "../src/hints.ts";
import { undoAbandoned, undoRecorder } from "../src/supervision/undo-log.ts";

vi.mock("@coracle/cluster/identity", () => ({ identityOf: () => ({}), isAlive: () => false }));

it("undoes a dead drill's fault on its own cluster, and not on another whose context has the same name", async () => {
  const dir = await mkdtemp(join(tmpdir(), "coracle-undo-"));
  onTestFinished(() => rm(dir, { recursive: true }));
  const requests: string[] = [];
  for (const name of ["staging", "production"]) {
    const api = createServer(({ method }, response) => {
      requests.push(`${method} ${name}`);
      response.end("{}");
    }).listen(0, "127.0.0.1");
    onTestFinished(() => void api.close());
    await once(api, "listening");
    const server = `http://127.0.0.1:${(api.address() as AddressInfo).port}`;
    const clusters = [{ name, cluster: { server, "insecure-skip-tls-verify": true } }];
    await writeFile(
      join(dir, name),
      JSON.stringify({ clusters, contexts: [{ name: "default", context: { cluster: name } }] }),
    );
  }
  const on = (name: string) => {
    vi.stubEnv("KUBECONFIG", join(dir, name));
    return { home: { dir }, context: "default" } as ClusterRef;
  };
  (await undoRecorder(on("staging")))({ kind: "fault", name: "drill-pause" });
  const stderr = vi.spyOn(process.stderr, "write").mockReturnValue(true);
  for (const name of ["production", "staging", "staging"]) await undoAbandoned(on(name));
  expect(requests).toEqual(["DELETE staging"]);
  expect(stderr.mock.calls.flat()).toEqual([/drill-pause may still be in force/, /^Cleaned up/]);
});
