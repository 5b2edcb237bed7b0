import { once } from "node:events";
import { PassThrough, Readable } from "node:stream";
import { expect, it, onTestFinished, vi } from "vitest";
import { followUntilEnter } from "../../src/cli/live-migration.ts";
import { startServer } from "../etcd/testing.ts";

it.each([
  { name: "fails if its input ends while etcd takes writes", text: "", isBusy: true, code: "conflict" },
  { name: "fails if its input has ended before", text: "", isRead: true, isBusy: true, code: "conflict" },
  { name: "finishes if its input ends and etcd is quiet", text: "" },
  { name: "finishes at once after a line", text: "\n", isBusy: true },
])("--follow $name", async ({ text, isRead, isBusy, code }) => {
  const server = await startServer();
  onTestFinished(() => server.stop());
  const write = vi.spyOn(process.stderr, "write").mockReturnValue(true);
  onTestFinished(() => write.mockRestore());
  const input = new PassThrough().end(text);
  if (isRead) await once(input.resume(), "end");
  const source = { url: `http://127.0.0.1:${server.port}`, timeoutMs: 60_000 };
  const follow = followUntilEnter(source, input, async () => isBusy && server.kv.put({ key: "late" }));
  const copied = Readable.from(follow(Readable.from([{ totals: { revision: 1 } }]))).toArray();
  if (code) await expect(copied).rejects.toMatchObject({ code });
  else expect((await copied).at(-1)).toMatchObject({ totals: { revision: 1 } });
});
