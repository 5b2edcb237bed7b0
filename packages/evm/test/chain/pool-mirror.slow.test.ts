import { setImmediate as turn } from "node:timers/promises";
import { MessageChannel } from "node:worker_threads";
import { Random } from "@coracle/sim";
import { expect, it, onTestFinished, vi } from "vitest";
import { toHex } from "../../src/bytes/hex.ts";
import { connectNode, serveNode } from "../../src/chain/gateway.ts";
import { ChainNode } from "../../src/chain/node.ts";
import { PoolMirror, sendUpdates } from "../../src/chain/pool-mirror.ts";
import { WriteQueue } from "../../src/lmdb/write-queue.ts";
import { PoolError } from "../../src/pool/errors.ts";
import type { Transaction } from "../../src/transaction/transaction.ts";
import type { Address } from "../../src/types.ts";
import { accounts, openTestChain, transfer } from "./support.ts";

const [alice, bob] = [accounts[0]!, accounts[1]!];
const HIGHER_PRICE = { maxFeePerGas: 10n ** 11n, maxPriorityFeePerGas: 10n ** 11n };

type Content = Record<"pending" | "queued", readonly Transaction[]>;
const hashesOf = ({ pending, queued }: Content) => [pending, queued].map((list) => list.map(({ hash }) => toHex(hash)));

/** A node with one waiting transaction, and its other thread. That one sees no state that the disk has not taken. */
async function connected(transactions = 5) {
  const chain = await openTestChain();
  const node = new ChainNode(chain, { limits: { transactions } });
  node.submit(transfer(alice, 0).encoded);
  let stall: { readonly written: Promise<void>; readonly end: () => void; readonly head: Uint8Array } | undefined;
  const disk = {
    stall() {
      let end = () => {};
      const written = new Promise<void>((resolve) => (end = resolve));
      stall ??= { written, end, head: chain.headHash };
    },
    resume() {
      stall?.end();
      stall = undefined;
    },
  };
  const storedNonce = (address: Address) => chain.reader.state(stall?.head ?? chain.headHash)!.account(address)!.nonce;
  const { port1, port2 } = new MessageChannel();
  const close = serveNode({ ...node.service, mirroredPool: node.pool, settled: () => stall?.written }, port1);
  const capabilities = { hasSigner: false, hasNetwork: false, methods: [] };
  const { pool, extension } = connectNode(port2, capabilities, () => undefined, storedNonce);
  onTestFinished(close);
  /** Resolves once everything that was sent before has arrived. */
  const caughtUp = () => extension!.call("nothing", []);
  await caughtUp();
  return { node, pool, disk, caughtUp, mine: () => node.mine({ timestamp: chain.head.timestamp + 1n }) };
}

it("a mined transaction keeps its nonce and stays in the pool mirror until its block is on disk", async () => {
  const { node, pool, disk, caughtUp, mine } = await connected();
  const [first, second] = [transfer(alice, 0), transfer(alice, 1)];
  disk.stall();
  mine();
  await turn();
  expect([await pool.nonce(alice.address), (await pool.transaction(first.hash))?.nonce]).toEqual([1n, 0n]);

  node.submit(second.encoded);
  await turn();
  expect(await pool.nonce(alice.address)).toBe(2n);

  disk.resume();
  await caughtUp();
  expect([await pool.nonce(alice.address), await pool.transaction(first.hash)]).toEqual([2n, undefined]);
  expect(await pool.status()).toEqual({ pending: 1, queued: 0 });
});

it("a mined transaction stays in the pool mirror while its block's write fails, and calls are answered", async () => {
  const queue = new WriteQueue();
  const chain = await openTestChain({ queue });
  const node = new ChainNode(chain);
  const { port1, port2 } = new MessageChannel();
  const close = serveNode({ ...node.service, mirroredPool: node.pool }, port1);
  let isFull = true;
  const storedNonce = () => (isFull ? 0n : 1n);
  const capabilities = { hasSigner: false, hasNetwork: false, methods: [] };
  const { pool, extension } = connectNode(port2, capabilities, () => undefined, storedNonce);
  onTestFinished(() => {
    isFull = false;
    close();
  });
  const hash = await pool.add(transfer(alice, 0).encoded);
  const seen = async () => {
    await extension!.call("nothing", []);
    return [await pool.nonce(alice.address), (await pool.transaction(hash))?.nonce];
  };

  queue.add(async () => {
    if (isFull) throw new RangeError("no space");
  });
  node.mine({ timestamp: chain.head.timestamp + 1n });
  await expect(chain.flush()).rejects.toThrow("no space");
  expect(await seen()).toEqual([1n, 0n]);

  isFull = false;
  await chain.flush();
  // No call or event follows that the held updates could go with.
  await expect.poll(() => pool.status(), { timeout: 10_000 }).toEqual({ pending: 0, queued: 0 });
  expect(await seen()).toEqual([1n, undefined]);
});

it("a transaction that is too large for the pool mirror is fetched from the chain's thread", async () => {
  const { pool } = await connected();
  const large = transfer(alice, 1, { data: new Uint8Array(3_000), gasLimit: 100_000n });
  await pool.add(large.encoded);
  expect((await pool.transaction(large.hash))?.data).toHaveLength(3_000);
});

it("pool listings come from the mirror, and include a just-acknowledged transaction", async () => {
  const { node, pool } = await connected();
  using asked = vi.spyOn(node.pool, "content");
  const [first, second, late, other] = [transfer(alice, 0), transfer(alice, 1), transfer(alice, 3), transfer(bob, 0)];
  for (const { encoded } of [late, other, second]) await pool.add(encoded);
  expect(hashesOf(await pool.content())).toEqual(hashesOf({ pending: [first, second, other], queued: [late] }));
  expect(hashesOf(await pool.content(bob.address))).toEqual(hashesOf({ pending: [other], queued: [] }));
  expect(await pool.content(new Uint8Array(20))).toEqual({ pending: [], queued: [] });
  expect(asked).not.toHaveBeenCalled();
});

it("a pool listing omits a replaced transaction even before its removal reaches the RPC thread", async () => {
  const { node, pool, disk } = await connected();
  const replacement = transfer(alice, 0, HIGHER_PRICE);
  disk.stall();
  node.submit(replacement.encoded);
  await turn();
  expect(hashesOf(await pool.content())).toEqual(hashesOf({ pending: [replacement], queued: [] }));
});

it("a pool listing reflects a stored block whose updates have not reached the mirror", async () => {
  const { node } = await connected();
  const [mirror, third] = [new PoolMirror(), transfer(alice, 2)];
  node.submit(third.encoded);
  sendUpdates(node.pool, { atOnce: (update) => mirror.apply(update), afterWrites: () => undefined });
  // The block has the first transaction, and a second that this pool has never seen.
  expect(hashesOf(mirror.content(undefined, () => 2n)!)).toEqual(hashesOf({ pending: [third], queued: [] }));
  expect(mirror.content(undefined, () => undefined)).toBeUndefined();
});

it("listing one sender's pooled transactions reads no other sender's", () => {
  const mirror = new PoolMirror();
  const [own, other] = [transfer(alice, 0), transfer(bob, 0)];
  const added = (version: number, { sender, hash, encoded }: Transaction) =>
    [version, version, version, toHex(sender), 1n, toHex(hash), Buffer.from(encoded).toString("latin1")] as const;
  const read = vi.fn(Reflect.get);
  mirror.apply(added(1, own));
  mirror.apply(new Proxy(added(2, other), { get: read }));
  read.mockClear();
  expect(hashesOf(mirror.content(alice.address, () => 0n)!)).toEqual(hashesOf({ pending: [own], queued: [] }));
  expect(read.mock.calls.length).toBe(0);
});

it("only pool listings with a large transaction are fetched from the chain's thread", async () => {
  const { node, pool } = await connected();
  using asked = vi.spyOn(node.pool, "content");
  await pool.add(transfer(bob, 0, { data: new Uint8Array(3_000), gasLimit: 100_000n }).encoded);
  expect((await pool.content(alice.address)).pending).toHaveLength(1);
  expect(asked).not.toHaveBeenCalled();
  expect((await pool.content()).pending.map(({ data }) => data.length)).toEqual([0, 3_000]);
});

it("a pool listing of more than 500 transactions is fetched from the chain's thread", async () => {
  const { node, pool, caughtUp } = await connected(501);
  using asked = vi.spyOn(node.pool, "content");
  const add = (nonce: number) => {
    node.submit(transfer(alice, nonce).encoded, alice.address);
    return caughtUp();
  };
  await Promise.all(Array.from({ length: 499 }, (_, index) => add(index + 1)));
  expect([(await pool.content()).pending.length, asked.mock.calls.length]).toEqual([500, 0]);
  await add(500);
  expect([(await pool.content()).pending.length, asked.mock.calls.length]).toEqual([501, 1]);
});

it("the mirror agrees with the pool after additions, replacements, evictions, blocks and stalls of the disk", async () => {
  const { node, pool, disk, caughtUp, mine } = await connected();
  const random = new Random(1);
  const known: Transaction[] = [];
  const submit = (transaction: Transaction) => {
    try {
      node.submit(transaction.encoded, transaction.sender);
    } catch (error) {
      if (!(error instanceof PoolError)) throw error;
    }
  };
  const send = () => {
    const [from, price] = [random.pick(accounts), random.pick([2n, 4n, 8n]) * 10n ** 9n];
    const nonce = Math.max(0, Number(node.pool.nextNonce(from.address)) + random.pick([-1, 0, 0, 1]));
    known.push(transfer(from, nonce, { maxFeePerGas: price, maxPriorityFeePerGas: price }));
    submit(known.at(-1)!);
  };
  const recent = () => random.pick(known.slice(-4));
  const steps = [send, send, send, mine, disk.stall, turn, () => submit(recent()), () => node.pool.remove(recent())];
  send();
  for (let round = 0; round < 25; round++) {
    for (let step = 0; step < 10; step++) await random.pick(steps)();
    disk.resume();
    await caughtUp();
    expect(await pool.status()).toEqual(await node.service.pool.status());
    for (const { address } of accounts) expect(await pool.nonce(address)).toBe(node.pool.nextNonce(address));
    for (const { address } of accounts)
      expect(hashesOf(await pool.content(address))).toEqual(hashesOf(node.pool.content(address)));
    for (const { hash } of known) {
      const [copied, original] = [await pool.transaction(hash), node.pool.get(hash)];
      expect(copied && toHex(copied.encoded)).toBe(original && toHex(original.encoded));
    }
  }
});
