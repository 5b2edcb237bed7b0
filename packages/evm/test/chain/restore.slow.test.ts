import { join } from "node:path";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { openCopy } from "../../src/chain/copy.ts";
import { ChainNode } from "../../src/chain/node.ts";
import { openChain } from "../../src/chain/open.ts";
import { accounts, folder, genesis, openTestChain, testFolder, transfer } from "./support.ts";

const TRANSFERS = 800;
const home = folder();
let items: Uint8Array[];

/** The second of two blocks has all transfers. A copy begins with it. */
beforeAll(async () => {
  const source = await openChain({ dir: join(home.path, "source"), genesis, isTemporary: true });
  const node = new ChainNode(source);
  node.mine({});
  for (let nonce = 0; nonce < TRANSFERS; nonce++)
    node.submit(transfer(accounts[0], nonce).encoded, accounts[0].address);
  expect(node.mine({}).block.transactions).toHaveLength(TRANSFERS);
  const copy = openCopy(join(home.path, "source"));
  items = [...copy.items()];
  await copy.close();
  await source.close();
});
afterAll(() => home.remove());

it("restoring a large block yields to the event loop, and writes it before the next one is read", async () => {
  const chain = await openChain({ dir: join(home.path, "copy"), genesis, isTemporary: true });
  onTestFinished(() => chain.close());
  const seen = { turns: 0, isWritten: false };
  async function* chunks() {
    let ticker = setImmediate(function tick() {
      seen.turns++;
      ticker = setImmediate(tick);
    });
    yield* items.slice(0, 2);
    clearImmediate(ticker);
    seen.isWritten = chain.reader.hashAt(2n) !== undefined;
    yield* items.slice(2);
  }
  await chain.restore(chunks());
  expect(seen.turns).toBeGreaterThanOrEqual(2);
  expect(seen.isWritten).toBe(true);
  const last = chain.reader.block(chain.headHash).transactions.at(-1);
  expect(Buffer.from(last.sender)).toEqual(Buffer.from(accounts[0].address));
  expect(chain.reader.position(last.hash).index).toBe(TRANSFERS - 1);
});

it("a large state is copied in small chunks, and restoring yields to the event loop after each", async () => {
  const word = (value) => `0x${value.toString(16).padStart(64, "0")}`;
  const storage = Object.fromEntries(Array.from({ length: 5000 }, (_, slot) => [word(slot), word(slot + 1)]));
  const alloc = { ...genesis.alloc, [`0x${"7".repeat(40)}`]: { balance: "0x1", storage } };
  const dir = testFolder();
  const source = await openTestChain({ dir, genesis: { ...genesis, alloc } });
  new ChainNode(source).mine({});
  await source.flush();
  const copy = openCopy(dir);
  onTestFinished(() => copy.close());
  const stateChunks = [...copy.items()].slice(2, -1);
  expect(stateChunks.length).toBeGreaterThan(3);
  const turned = [];
  async function* chunks() {
    for (const item of copy.items()) {
      let hasTurned = false;
      setImmediate(() => (hasTurned = true));
      yield item;
      turned.push(hasTurned);
    }
  }
  const target = await openTestChain({ genesis: { ...genesis, alloc } });
  expect(await target.restore(chunks())).toEqual(source.headHash);
  expect(turned.slice(2)).toEqual(stateChunks.map(() => true));
});
