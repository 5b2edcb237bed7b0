/**
 * The scripts of large transactions are verified by other threads. The answer must still be right for the tip at that
 * time.
 */
import { describe, expect, it, vi } from "vitest";
import { openMempool } from "../../src/mempool/open-mempool.ts";
import type { ScriptFault, ScriptVerifier } from "../../src/mempool/verify.ts";
import { type Transaction, totalSize } from "../../src/primitives/transaction.ts";
import { outputOf, type Spend, spend, TestNode } from "../chain/support/node.ts";

const COIN = 1e8;
const small = (from: Spend): Transaction => spend([from], [{ value: 49 * COIN, owner: 1 }]);
const large = (from: Spend, value = 1 * COIN): Transaction =>
  spend(
    [from],
    Array.from({ length: 40 }, () => ({ value, owner: 1 })),
  );

/** Records where scripts are verified. Verification by other threads stays pending until a test answers. */
class PausedScripts implements ScriptVerifier {
  readonly here: Transaction[] = [];
  readonly ahead: Transaction[] = [];
  #answer: (fault: ScriptFault | undefined) => void = () => undefined;

  verifyScripts(tx: Transaction): undefined {
    this.here.push(tx);
  }

  verifyAhead(tx: Transaction): Promise<ScriptFault | undefined> {
    this.ahead.push(tx);
    return new Promise((resolve) => {
      this.#answer = resolve;
    });
  }

  async answer(tx: Transaction, fault?: ScriptFault): Promise<void> {
    await vi.waitFor(() => expect(this.ahead.at(-1)).toBe(tx), { timeout: 10_000 });
    this.#answer(fault);
  }
}

async function nodeWithPausedScripts() {
  const node = await TestNode.open();
  const scripts = new PausedScripts();
  const mempool = await openMempool({ chain: node.chain, clock: node.clock, scripts });
  return { node, scripts, mempool };
}

describe("a transaction submitted to the mempool", () => {
  it("has its scripts verified on the main thread if it is small", async () => {
    const { node, scripts, mempool } = await nodeWithPausedScripts();
    await using _ = node;
    const [coin] = await node.matureCoins(1);
    const tx = small(coin!);
    expect(await mempool.submit(tx)).toMatchObject({ ok: true });
    expect([scripts.here, scripts.ahead]).toEqual([[tx], []]);
  });

  it("without its witness is rejected, but not marked invalid", async () => {
    await using node = await TestNode.open();
    const [coin] = await node.matureCoins(1);
    const tx = small(coin!);
    const withWitness = (witness: readonly Buffer[]): Transaction => ({
      ...tx,
      inputs: tx.inputs.map((input) => ({ ...input, witness })),
    });
    expect(await node.mempool.submit(withWitness([]))).toMatchObject({ ok: false, isInvalid: false });
    expect(await node.mempool.submit(withWitness([Buffer.from([0x51])]))).toMatchObject({ ok: false, isInvalid: true });
    expect(await node.mempool.submit(tx)).toMatchObject({ ok: true });
  });

  it("is verified on worker threads if it is large, and not again on the main thread if it fails", async () => {
    const { node, scripts, mempool } = await nodeWithPausedScripts();
    await using _ = node;
    const [coin] = await node.matureCoins(1);
    const tx = large(coin!);
    expect(totalSize(tx)).toBeGreaterThan(1000);
    const wrong = mempool.submit(tx);
    await scripts.answer(tx, { error: "EVAL_FALSE", input: 0, isConsensus: true });
    expect(await wrong).toMatchObject({ ok: false, isInvalid: true, detail: "input 0" });
    expect([scripts.here, mempool.size]).toEqual([[], 0]);
    const right = mempool.submit(tx);
    await scripts.answer(tx);
    expect(await right).toMatchObject({ ok: true });
    expect(scripts.here).toEqual([tx]);
  });

  it("is not sent to the worker threads if a cheaper check fails", async () => {
    const { node, scripts, mempool } = await nodeWithPausedScripts();
    await using _ = node;
    const [coin] = await node.matureCoins(1);
    expect(await mempool.submit(large(coin!, 2 * COIN))).toMatchObject({ reason: "bad-txns-in-belowout" });
    expect([scripts.here, scripts.ahead]).toEqual([[], []]);
  });

  it("is rejected if a conflict entered the mempool while the worker threads verified it", async () => {
    const { node, scripts, mempool } = await nodeWithPausedScripts();
    await using _ = node;
    const [coin] = await node.matureCoins(1);
    const tx = large({ ...coin!, sequence: 0xffffffff });
    const waiting = mempool.submit(tx);
    const other = spend([{ ...coin!, sequence: 0xffffffff }], [{ value: 49 * COIN, owner: 2 }]);
    expect(mempool.accept(other)).toMatchObject({ ok: true });
    await scripts.answer(tx);
    expect(await waiting).toMatchObject({ ok: false, reason: "txn-mempool-conflict" });
    expect(mempool.size).toBe(1);
  });

  it("is also verified on worker threads if it is a large orphan whose parent arrives", async () => {
    const { node, scripts, mempool } = await nodeWithPausedScripts();
    await using _ = node;
    const [coin] = await node.matureCoins(1);
    const parent = small(coin!);
    const child = large(outputOf(parent, 0, 1));
    expect(await mempool.submit(child)).toMatchObject({ kind: "orphan" });
    expect(await mempool.submit(parent)).toMatchObject({ ok: true });
    expect(scripts.here).toEqual([parent]);
    await scripts.answer(child);
    await vi.waitFor(() => expect(mempool.size).toBe(2), { timeout: 10_000 });
  });
});
