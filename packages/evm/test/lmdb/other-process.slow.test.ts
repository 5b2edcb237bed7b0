/** A backup or an audit opens a chain's files from another process, while the node commits. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { setImmediate } from "node:timers/promises";
import { unpaced } from "@coracle/base/integrity";
import { expect, it, onTestFinished } from "vitest";
import { openChain } from "../../src/chain/open.ts";
import { ChainStore } from "../../src/chain/store.ts";
import { WriteQueue } from "../../src/lmdb/write-queue.ts";
import { genesis, mineTransfers, testFolder } from "../chain/support.ts";

const OPENS = 300;

const compiled = (name: string) => JSON.stringify(new URL(`../../dist/chain/${name}.js`, import.meta.url));
const heightsBelow = (count: bigint) => Array.from({ length: Number(count) }, (_, height) => BigInt(height));

/** Writes until another process has repeated `open`, and resolves with the number of writes. */
async function writeBeside(imports: string, open: string, dir: string, write: (count: bigint) => Promise<unknown>) {
  const program = `${imports} const dir = process.argv[1]; for (let i = 0; i < ${OPENS}; i++) { ${open} }`;
  const reader = spawn(process.execPath, ["--input-type=module", "-e", program, dir], { stdio: "inherit" });
  onTestFinished(() => void reader.kill());
  const exited = once(reader, "exit");
  let count = 0n;
  while (reader.exitCode === null && reader.signalCode === null) await write(count++);
  expect(await exited).toEqual([0, null]);
  return count;
}

it.each([
  ["at once", () => undefined],
  ["through a queue", () => new WriteQueue()],
])("no commit is lost that is written %s", { timeout: 120_000 }, async (_, queueOf) => {
  const [dir, queue] = [testFolder(), queueOf()];
  const store = new ChainStore(dir, { isTemporary: true, queue });
  onTestFinished(() => store.close());
  const open = "await new ChainStore(dir, { isReadOnly: true }).close();";
  const count = await writeBeside(`import { ChainStore } from ${compiled("store")};`, open, dir, (height) => {
    store.write((writer) => writer.canonical(height, new Uint8Array(32)));
    return queue?.flush() ?? setImmediate();
  });
  store.refresh();
  expect(heightsBelow(count).filter((height) => !store.hashAt(height))).toEqual([]);
});

it("a chain stays whole while another process copies it again and again", { timeout: 120_000 }, async () => {
  const dir = testFolder();
  const chain = await openChain({ dir, genesis, queue: new WriteQueue() });
  onTestFinished(() => chain.close());
  const copy = `const copy = openCopy(dir); [...copy.items({ blocks: 1 })]; await copy.close();`;
  const count = await writeBeside(`import { openCopy } from ${compiled("copy")};`, copy, dir, async () => {
    mineTransfers(chain, 1);
    await chain.flush();
  });
  await chain.scrub(unpaced);
  expect(heightsBelow(count + 1n).filter((height) => !chain.reader.hashAt(height))).toEqual([]);
});
