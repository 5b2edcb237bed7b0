import { once } from "node:events";
import { PassThrough, Readable } from "node:stream";
import { expect, it, onTestFinished, vi } from "vitest";
import { followUntilEnter } from "../../src/cli/live-migration.ts";
import { startServer } from "../etcd/testing.ts";

it.each([
  { name: "warns if its input ends without a line", text: "", isRead: false, warnings: 1 },
  { name: "warns if its input has ended before", text: "", isRead: true, warnings: 1 },
  { name: "does not warn after a line", text: "\n", isRead: false, warnings: 0 },
])("--follow $name", async ({ text, isRead, warnings }) => {
  const server = await startServer();
  onTestFinished(() => server.stop());
  const write = vi.spyOn(process.stderr, "write").mockReturnValue(true);
  onTestFinished(() => write.mockRestore());
  const input = new PassThrough().end(text);
  if (isRead) await once(input.resume(), "end");
  const follow = followUntilEnter({ url: `http://127.0.0.1:${server.port}`, timeoutMs: 60_000 }, input);
  await Readable.from(follow(Readable.from([{ totals: { revision: 1 } }]))).toArray();
  expect(write.mock.calls.filter(([line]) => String(line).includes("are not copied"))).toHaveLength(warnings);
});
