/** `whitewater watch` against a server whose connections break at chosen places. */
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { expect, it, onTestFinished } from "vitest";
import { watchEvents } from "../src/cli/watch.ts";

const put = (key: string, modRevision: number) => ({ type: "put", key, modRevision });
const HISTORY = [put("a", 5), put("b", 6), put("c", 6), put("d", 6), put("e", 7)];

/**
 * The keys that are reported until "e". The store is at revision 4 for the first connection, and at 7 afterwards. Each
 * of the first connections ends after the number of lines that `breaks` gives.
 */
async function keysSeen(breaks: number[], revision?: string): Promise<string> {
  let connections = 0;
  const server = createServer((request, response) => {
    const current = connections === 0 ? 4 : 7;
    const from = Number(new URL(request.url ?? "", "http://x").searchParams.get("revision")) || current + 1;
    const events = [...HISTORY, put("later", 8)].filter(({ modRevision }) => modRevision >= from);
    const lines = events.slice(0, breaks[connections++]).map((event) => `${JSON.stringify(event)}\n`);
    response.writeHead(200, { "x-whitewater-revision": current, connection: "close" }).end(lines.join(""));
  });
  onTestFinished(() => void server.close().closeAllConnections());
  await once(server.listen(0, "127.0.0.1"), "listening");
  const target = { endpoints: [`127.0.0.1:${(server.address() as AddressInfo).port}`], timeoutMs: 0 };
  let keys = "";
  for await (const { event } of watchEvents(target, (from) => `/v1/watch/?prefix&revision=${from ?? 0}`, revision)) {
    if (event.key === "later") break;
    keys += event.key;
  }
  return keys;
}

it.each([
  ["before the first change", [0]],
  ["between two revisions", [1]],
  ["within a revision", [2]],
  ["twice within a revision", [2, 2]],
  ["before the changes that it repeats have all come", [3, 1]],
])("watch reports every change once if its connection breaks %s", async (_, breaks) => {
  expect(await keysSeen(breaks)).toBe("abcde");
});

it("watch resumes at its start revision if its connection breaks before the first change", async () => {
  expect(await keysSeen([0], "6")).toBe("bcde");
});
