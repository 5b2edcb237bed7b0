/**
 * A wallet that went through payments, reorganisations, dropped transactions and restarts must equal one that is
 * restored from its words and only reads the final chain.
 */
import { describe, expect, it } from "vitest";
import { runToEnd } from "../../src/time-slices.ts";
import type { Wallet } from "../../src/wallet/api.ts";
import type { HistoryEntry } from "../../src/wallet/types.ts";
import { Random } from "../chain/support/random.ts";
import { foreignPayment } from "./support/chain.ts";
import { elsewhere, openNode, strangersAddress, type TestNode } from "./support/wallets.ts";

/** Returns a function that draws whole numbers below `n`. */
function randomOf(seed: number): (n: number) => number {
  const random = new Random(seed);
  return (n) => (random.next() * 2 ** 32) % n;
}

interface World {
  readonly node: TestNode;
  readonly wallet: Wallet;
  readonly random: (n: number) => number;
  nonce: number;
}

const walletOf = (node: TestNode): Wallet => node.wallets.get("w")!;

const addressOf = ({ wallet, random }: World): Promise<string> =>
  wallet.newAddress({ type: random(2) === 0 ? "bech32" : "bech32m" });

/** The possible steps, all equally likely. */
const steps: readonly ((world: World) => Promise<void>)[] = [
  async (world) => {
    const { node } = world;
    const some = [...node.pool.transactions()].filter(() => world.random(4) > 0);
    const ids = new Set(some);
    // A block can't contain a transaction without its parent.
    for (const one of some) if (!inOrder(node, one, ids)) ids.delete(one);
    node.chain.mine(world.random(2) === 0 ? node.scriptOf(await addressOf(world)) : elsewhere, [...ids], node.pool);
  },
  async ({ node }) => {
    node.chain.mine(elsewhere, [...node.pool.transactions()], node.pool);
  },
  async ({ node, random }) => {
    const depth = Math.min(1 + random(5), node.chain.blocks.length - 1);
    for (let count = 0; count < depth; count++) node.chain.unwind(node.pool);
    for (let count = random(depth + 2); count > 0; count--) node.chain.mine(elsewhere, [], node.pool);
  },
  async (world) => {
    const script = world.node.scriptOf(await addressOf(world));
    world.node.pool.add(foreignPayment([{ value: 10_000 + world.random(1e6), script }], ++world.nonce));
  },
  async (world) => {
    // A stranger's double spend: the same nonce, but it pays somebody else, and is in a block.
    const conflict = foreignPayment([{ value: 999, script: elsewhere }], 1 + world.random(world.nonce + 1));
    world.node.chain.mine(elsewhere, [conflict], world.node.pool);
  },
  async ({ wallet, random }) => {
    const amount = 1_000 + random(Math.max(1, wallet.balances().trusted));
    const address = random(3) === 0 ? await wallet.newAddress() : strangersAddress;
    await wallet
      .send([{ address, amount }], { feeRate: 1 + random(5) })
      .catch(expectCode("insufficient", "bad-amount"));
  },
  async ({ wallet, random }) => {
    const pending = runToEnd(wallet.history()).filter(
      ({ category, status }) => category === "send" && status.kind === "mempool",
    );
    const chosen = pending[random(pending.length + 1)];
    // A reorganisation can bring back a payment that was replaced. Its fee can't be raised a second time.
    const expected = expectCode("bad-argument", "insufficient", "bad-amount", "not-bumpable");
    if (chosen) await wallet.bumpFee(chosen.txid).catch(expected);
  },
];

function inOrder(
  node: TestNode,
  transaction: { inputs: readonly { prevout: { hash: Buffer } }[] },
  chosen: ReadonlySet<unknown>,
) {
  const waiting = new Map([...node.pool.held].map(([key, one]) => [key, one]));
  return transaction.inputs.every(({ prevout }) => {
    const parent = waiting.get(prevout.hash.toString("latin1"));
    return parent === undefined || chosen.has(parent);
  });
}

const expectCode =
  (...codes: string[]) =>
  (error: unknown): void => {
    expect(codes).toContain((error as { code?: string }).code);
  };

/** Everything about the wallet that follows from the chain and the mempool alone. */
const stateOf = (wallet: Wallet) => ({
  balances: wallet.balances(),
  coins: runToEnd(wallet.coins())
    .map(({ txid, vout, value, depth, spendable }) => `${txid}:${vout} ${value} ${depth} ${spendable}`)
    .sort(),
  confirmed: runToEnd(wallet.history())
    .filter(({ status }) => status.kind === "confirmed")
    .map(({ txid, category, amount, fee, vout, address }) => `${txid} ${category} ${amount} ${fee} ${vout} ${address}`)
    .sort(),
});

/**
 * Reads the history in parts whose limits split transactions. Together they must be the complete history: what waits
 * for a block and what it replaced, then the rest, each newest first.
 */
function expectParts(wallet: Wallet): void {
  const whole = new Map<string, HistoryEntry[]>();
  for (const entry of runToEnd(wallet.history())) whole.set(entry.txid, [...(whole.get(entry.txid) ?? []), entry]);
  const waits = ({ status, replacedBy }: HistoryEntry): number =>
    Number(status.kind === "mempool" || (status.kind === "inactive" && replacedBy !== undefined));
  const newestFirst = [...whole.values()].reverse().sort(([a], [b]) => waits(b!) - waits(a!) || b!.time - a!.time);
  const parts: HistoryEntry[] = [];
  const { total } = wallet.historyPage(0, 0);
  while (parts.length < total) parts.push(...wallet.historyPage(parts.length, 5).entries);
  expect(parts).toEqual(newestFirst.flat());
  expect(wallet.historyPage(total, 5)).toEqual({ entries: [], total });
}

/**
 * Abandons payments that are in no block and not in the mempool, because a replay can't know the coins that they
 * reserve.
 */
async function giveUpLost(wallet: Wallet): Promise<void> {
  const ids = new Set(runToEnd(wallet.history()).map(({ txid }) => txid));
  for (const id of ids)
    if (wallet.transaction(id)?.status.kind === "inactive") await wallet.abandon(id).catch(expectCode("bad-argument"));
}

describe("a wallet after random payments, reorganisations and restarts", { timeout: 120_000 }, () => {
  it.each([1, 2, 3, 4])("equals one restored from its mnemonic (seed %i)", async (seed) => {
    const random = randomOf(seed);
    let node = await openNode({ random, gapLimit: 50 });
    const world: World = { node, wallet: await node.wallets.create("w"), random, nonce: 0 };
    node.chain.mine(node.scriptOf(await world.wallet.newAddress()));
    node.deepen(101);
    for (let step = 0; step < 80; step++) {
      world.nonce += 2;
      await steps[random(steps.length)]!({ ...world, node, wallet: walletOf(node), nonce: world.nonce });
      if (step % 10 === 0) expectParts(walletOf(node));
      if (step % 40 === 39) {
        await giveUpLost(walletOf(node));
        const before = stateOf(walletOf(node));
        const replayed = await node.wallets.create(`replay ${step}`, { mnemonic: walletOf(node).mnemonic() });
        expect(stateOf(replayed)).toEqual(before);
        await node.wallets.unload(`replay ${step}`);
        node = await node.reopen();
        expect(stateOf(walletOf(node))).toEqual(before);
      }
    }
  });
});

describe("a wallet", { timeout: 120_000 }, () => {
  it("marks a coinbase lost in a reorganisation, and the payments from it, as conflicted", async () => {
    const node = await openNode();
    const wallet = await node.wallets.create("w");
    node.chain.mine(node.scriptOf(await wallet.newAddress()));
    node.deepen(100);
    const sent = await wallet.send([{ address: strangersAddress, amount: 1e8 }]);
    const taken = [];
    for (let count = 0; count < 101; count++) taken.push(node.chain.unwind(node.pool));
    expect(wallet.balances()).toEqual({ trusted: 0, pending: 0, immature: 0, confirmed: 0 });
    expect(runToEnd(wallet.history()).map(({ category, status }) => [category, status.kind])).toEqual([
      ["orphan", "conflicted"],
      ["send", "conflicted"],
    ]);
    node.deepen(102);
    expect(wallet.balances().trusted).toBe(0);
    expect(wallet.transaction(sent.txid)?.status.kind).toBe("conflicted");
  });

  it("lets a payment confirm after a reorganisation has undone its double spend", async () => {
    const node = await openNode();
    const wallet = await node.wallets.create("w");
    const payment = foreignPayment([{ value: 5000, script: node.scriptOf(await wallet.newAddress()) }], 1);
    node.pool.add(payment);
    node.chain.mine(elsewhere, [foreignPayment([{ value: 4000, script: elsewhere }], 1)], node.pool);
    const [line] = runToEnd(wallet.history());
    expect(line?.status.kind).toBe("conflicted");
    expect(wallet.balances().pending).toBe(0);
    node.chain.unwind();
    expect(runToEnd(wallet.history())[0]?.status.kind).toBe("inactive");
    node.chain.mine(elsewhere, [payment]);
    expect(wallet.balances().trusted).toBe(5000);
  });

  it("does not miss a block that arrives during a rescan that fails", async () => {
    const node = await openNode();
    const wallet = await node.wallets.create("w");
    const { historyOf } = node.chain;
    node.chain.historyOf = async function* (...about: Parameters<typeof historyOf>) {
      node.chain.historyOf = historyOf;
      node.chain.mine(node.scriptOf(await wallet.newAddress()));
      yield* historyOf.apply(this, about);
      throw new RangeError("the disk is gone");
    };
    await expect(wallet.rescan(0)).rejects.toThrow("the disk is gone");
    expect(wallet.balances().immature).toBe(50e8);
  });

  it("equals one restored from its mnemonic after a reorganisation during a rescan", async () => {
    const node = await openNode();
    const wallet = await node.wallets.create("w");
    for (let count = 0; count < 5; count++) node.chain.mine(node.scriptOf(await wallet.newAddress()));
    node.deepen(101);
    const scan = wallet.rescan(0);
    expect(wallet.info().scanning).toBe(true);
    for (let count = 0; count < 103; count++) node.chain.unwind(node.pool);
    node.chain.mine(node.scriptOf(await wallet.newAddress()));
    await scan;
    const replayed = await node.wallets.create("again", { mnemonic: wallet.mnemonic() });
    expect(stateOf(wallet)).toEqual(stateOf(replayed));
    expect(wallet.balances().immature).toBe(4 * 50e8);
  });
});
