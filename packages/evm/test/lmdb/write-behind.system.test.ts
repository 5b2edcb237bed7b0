import { MessageChannel } from "node:worker_threads";
import { open } from "lmdb";
import { beforeEach, expect, it } from "vitest";
import { toHex } from "../../src/bytes/hex.ts";
import { openCopy } from "../../src/chain/copy.ts";
import { connectNode, serveNode } from "../../src/chain/gateway.ts";
import { ChainNode } from "../../src/chain/node.ts";
import { openChain } from "../../src/chain/open.ts";
import { WRITE_BEHIND_OPTIONS, WriteBehind } from "../../src/lmdb/write-behind.ts";
import { WriteQueue } from "../../src/lmdb/write-queue.ts";
import { accounts, genesis, mineTransfers, testFolder } from "../chain/support.ts";

let dir: string;
beforeEach(() => {
  dir = testFolder();
});

/** Makes the queue wait, like a disk that hangs, until the returned function is called. */
function stall(queue: WriteQueue): () => void {
  let resume = () => {};
  queue.add(() => new Promise((resolve) => (resume = resolve)));
  return () => resume();
}

it("write-behind reads and ranges match a plain Map, whenever the transactions reach the file", async () => {
  const root = open<Uint8Array, string>({
    path: dir,
    encoding: "binary",
    noSync: true,
    ...WRITE_BEHIND_OPTIONS,
  });
  const queue = new WriteQueue();
  const behind = new WriteBehind(root, { queue, dir, isTemporary: true });
  let twin = new Map<string, number>();
  let seed = 1;
  const below = (count: number) => {
    seed = (seed * 48_271) % 2_147_483_647;
    return seed % count;
  };
  const transact = (depth: number) => {
    const before = new Map(twin);
    try {
      behind.transact(() => {
        for (let left = below(5); left > 0; left--) {
          const [kind, key, value] = [below(30), `k${below(12)}`, below(256)];
          if (kind === 0) [behind.clear(root), twin.clear()];
          else if (kind < 4 && depth < 2) transact(depth + 1);
          else if (kind < 12) [behind.put(root, key, undefined), twin.delete(key)];
          else [behind.put(root, key, Uint8Array.of(value)), twin.set(key, value)];
        }
        if (below(6) === 0) throw new RangeError("undone");
      });
    } catch {
      twin = before;
    }
  };
  const listed = (rows: Iterable<{ key: string; value: Uint8Array }>) =>
    Array.from(rows, ({ key, value }) => [key, value[0]]);
  const sorted = () => [...twin].sort(([a], [b]) => (a < b ? -1 : 1));
  for (let round = 0; round < 400; round++) {
    transact(0);
    if (below(4) === 0) await (below(2) ? queue.settled() : new Promise(setImmediate));
    const key = `k${below(12)}`;
    expect((behind.find(root, key) ?? { value: root.get(key) }).value?.[0]).toBe(twin.get(key));
    expect(listed(behind.range(root, root.getRange(), () => true))).toEqual(sorted());
    expect(listed(behind.range(root, root.getRange({ reverse: true }), () => true, true))).toEqual(sorted().reverse());
  }
  await queue.flush();
  expect(listed(root.getRange())).toEqual(sorted());
  await root.close();
});

it("a failed queued write is retried, and no later write overtakes it", async () => {
  const queue = new WriteQueue();
  const written: string[] = [];
  let isFull = true;
  const write = (name: string) => async () => {
    if (isFull) throw new RangeError("no space");
    written.push(name);
  };
  queue.add(write("first"));
  queue.add(write("second"));
  await expect(queue.flush()).rejects.toThrow("no space");
  expect(() => queue.add(write("refused"))).toThrow("no space");
  await queue.settled();
  isFull = false;
  await queue.flush();
  expect(written).toEqual(["first", "second"]);
});

it("a chain continues while its disk hangs, and other threads learn of blocks only once they are stored", async () => {
  const queue = new WriteQueue();
  const chain = await openChain({ dir, genesis, queue, history: 2 });
  const stored = () => {
    const copy = openCopy(dir);
    void copy.close();
    return copy.newest.number;
  };
  const { port1, port2 } = new MessageChannel();
  const close = serveNode(new ChainNode(chain).service, port1);
  const remote = connectNode(port2, { hasSigner: false, hasNetwork: false, methods: [] }, () => undefined);
  const resume = stall(queue);
  mineTransfers(chain, 4);
  const back = chain.position;
  mineTransfers(chain, 2);
  chain.rewind(back);
  mineTransfers(chain, 1);
  const storedAtAnswer = remote.pool.status().then(stored);
  await new Promise(setImmediate);
  expect([chain.head.number, chain.state.account(accounts[0]!.address)?.nonce, stored()]).toEqual([5n, 5n, 0n]);
  resume();
  expect(await storedAtAnswer).toBe(5n);
  close();
  const head = toHex(chain.headHash);
  await chain.close();
  const again = await openChain({ dir, genesis });
  expect([toHex(again.headHash), again.state.account(accounts[0]!.address)?.nonce]).toEqual([head, 5n]);
  await again.close();
});
