/** Takes snapshots of a running etcd, or of other servers at its address. */
import { readFile, writeFile } from "node:fs/promises";
import { createServer } from "node:http2";
import { join } from "node:path";
import { makeCertificate, program, tempDir } from "@coracle/testing";
import { afterAll, beforeAll, expect, it } from "vitest";
import { checkFile, summaryOf } from "../../src/cli/backup-file.ts";
import { snapshotOf, watchChanges } from "../../src/cli/etcd-source.ts";
import { startServer } from "../etcd/testing.ts";

const openssl = program("openssl");
const dir = tempDir(beforeAll, afterAll);

async function saved(source) {
  const file = join(dir, "snapshot");
  await writeFile(file, snapshotOf({ timeoutMs: 10_000, ...source }));
  await checkFile(file);
  const { revision, keys } = await summaryOf(file);
  return { revision, keys };
}

it("a snapshot of a running server is complete, also with values of 1 MB", async () => {
  const server = await startServer();
  for (const key of ["a", "b", "c"]) await server.kv.put({ key, value: Buffer.alloc(1_000_000, key) });
  expect(await saved({ url: `http://127.0.0.1:${server.port}` })).toEqual({ revision: 4, keys: 3 });
  await server.stop();
});

it.skipIf(openssl === undefined)("a snapshot is fetched over TLS with a client certificate", async () => {
  const { certFile, keyFile } = makeCertificate(dir, "own", { altNames: "IP:127.0.0.1" });
  const cert = await readFile(certFile);
  const server = await startServer({ tls: { cert, key: await readFile(keyFile), ca: cert } });
  const url = `https://127.0.0.1:${server.port}`;
  expect(await saved({ url, caFile: certFile, certFile, keyFile })).toEqual({ revision: 1, keys: 0 });
  await expect(saved({ url, caFile: certFile })).rejects.toMatchObject({ code: "unreachable" });
  await expect(saved({ url, certFile, keyFile })).rejects.toMatchObject({ code: "unreachable" });
  await server.stop();
});

const trailers = { "content-type": "application/grpc" };
const message = Buffer.from("00000000021a0001", "hex");

it.each([
  [
    "that returns a gRPC error",
    "refused",
    /refuses: not now/,
    (stream) => stream.respond({ ...trailers, "grpc-status": "13", "grpc-message": "not%20now" }, { endStream: true }),
  ],
  [
    "that is not etcd",
    "unreachable",
    /it is not etcd's/,
    (stream) => {
      stream.respond({ ":status": 404 });
      stream.end();
    },
  ],
  [
    "that resets the stream mid-response",
    "unreachable",
    /gave no complete answer/,
    (stream) => {
      stream.respond(trailers);
      stream.write(message, () => stream.close(2));
    },
  ],
  [
    "that announces an oversized message",
    "unreachable",
    /it is not etcd's/,
    (stream) => {
      stream.respond(trailers);
      stream.write(Buffer.alloc(100, 0x7f));
    },
  ],
  ["that never responds", "unreachable", /nothing came for 100 ms/, () => undefined, 100],
])("fetching a snapshot fails with a server %s", async (_, code, text, answer, timeoutMs = 10_000) => {
  const server = createServer().on("stream", (stream) => {
    stream.on("error", () => undefined);
    answer(stream);
  });
  await new Promise((resolve) => server.listen(0, "127.0.0.1", resolve));
  const url = `http://127.0.0.1:${server.address().port}`;
  await expect(saved({ url, timeoutMs })).rejects.toMatchObject({ code, message: expect.stringMatching(text) });
  server.close();
});

it("followed changes are flushed even if etcd's watch stream never pauses", async () => {
  const client = {
    signIn: async () => undefined,
    answer: async () => ({ header: { revision: 5 } }),
    async *answers() {
      for (let modRevision = 2; ; modRevision++)
        yield { compactRevision: 0, events: [{ type: 0, kv: { key: "a", modRevision } }] };
    },
  };
  let pieces = 0;
  const kinds = [];
  for await (const { versions } of watchChanges(client, { revision: 1, isOver: () => ++pieces > 2 }, 0))
    kinds.push(versions === undefined ? "send" : versions[0].modRevision);
  expect(kinds).toEqual([2, "send", 3, "send", 4, "send", 5, "send"]);
});
