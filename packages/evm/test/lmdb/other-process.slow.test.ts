/** A backup or an audit opens a chain's files from another process, while the node commits. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { setImmediate } from "node:timers/promises";
import { expect, it, onTestFinished } from "vitest";
import { ChainStore } from "../../src/chain/store.ts";
import { WriteQueue } from "../../src/lmdb/write-queue.ts";
import { testFolder } from "../chain/support.ts";

const OPENS = 500;
const READER = `
  const { ChainStore } = await import(${JSON.stringify(new URL("../../dist/chain/store.js", import.meta.url))});
  for (let count = 0; count < ${OPENS}; count++) await new ChainStore(process.argv[1], { isReadOnly: true }).close();
`;

it.each([
  ["at once", () => undefined],
  ["through a queue", () => new WriteQueue()],
])("no commit is lost that is written %s", { timeout: 120_000 }, async (_, queueOf) => {
  const [dir, queue] = [testFolder(), queueOf()];
  const store = new ChainStore(dir, { isTemporary: true, queue });
  onTestFinished(() => store.close());
  const reader = spawn(process.execPath, ["--input-type=module", "-e", READER, dir], { stdio: "inherit" });
  onTestFinished(() => void reader.kill());
  const exited = once(reader, "exit");
  let count = 0n;
  for (; reader.exitCode === null && reader.signalCode === null; count++) {
    store.write((writer) => writer.canonical(count, new Uint8Array(32)));
    await (queue?.flush() ?? setImmediate());
  }
  expect(await exited).toEqual([0, null]);
  store.refresh();
  const lost = Array.from({ length: Number(count) }, (_, at) => BigInt(at)).filter((at) => !store.hashAt(at));
  expect(lost).toEqual([]);
});
