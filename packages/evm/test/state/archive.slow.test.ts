import { Random } from "@coracle/sim";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { EMPTY_CODE_HASH, EMPTY_ROOT, toHex, WriteQueue } from "../../src/index.ts";
import { openDisk } from "../../src/state/disk.ts";
import { openMemory } from "../../src/state/memory.ts";
import { StateStore } from "../../src/state/store.ts";
import { testFolder } from "../chain/support.ts";
import { addressOf, blockOf, expectSame, randomChanges, Twin } from "./twin.ts";

const ALL = Number.POSITIVE_INFINITY;

describe.each(["in memory", "on disk", "behind a queue"])("an archive %s", (where) => {
  /** Stores with different histories stand for runs of a program with different settings. */
  async function open(seed) {
    const queue = where === "behind a queue" ? new WriteQueue() : undefined;
    const backend = where === "in memory" ? openMemory() : openDisk({ dir: testFolder(), isTemporary: true, queue });
    onTestFinished(() => backend.close());
    const random = new Random(seed);
    const chain = [];
    let count = 0;
    const storeWith = (history) => new StateStore(backend, { history });
    const grow = (store, blocks, changesOf = (twin) => randomChanges(random, twin)) => {
      for (let left = blocks; left > 0; left--) {
        const parent = chain.at(-1) ?? { root: EMPTY_ROOT, twin: new Twin() };
        const changes = changesOf(parent.twin);
        const block = blockOf(chain.length, count++);
        chain.push({ block, root: store.commit(parent.root, changes, block), twin: parent.twin.after(changes) });
      }
    };
    const expectFrom = (store, oldest) => {
      expect(store.oldest.block).toEqual(chain[oldest].block);
      for (const { root, twin } of [chain[oldest], random.pick(chain.slice(oldest))])
        expectSame(store.reader(root), twin);
      if (oldest > 0) expect(store.find(chain[oldest - 1].block.hash)).toBeUndefined();
    };
    return { backend, random, chain, storeWith, grow, expectFrom };
  }
  const nothing = () => ({ accounts: [], codes: [] });

  it("starts from a store's retained states, and matches plain maps over deep reorgs and rewinds", async () => {
    const { random, chain, storeWith, grow, expectFrom } = await open(1);
    grow(storeWith(5), 9);
    const store = storeWith(ALL);
    for (const back of [0, 18, 3, 20]) {
      grow(store, 2, nothing);
      grow(store, 18);
      if (back === 3) await store.flush();
      expectFrom(store, 3);
      const undone = chain.splice(chain.length - back);
      // Without a rewind, the next commit undoes the blocks.
      if (back !== 18) store.rewind(chain.at(-1).block);
      else store.batch(() => grow(store, 1) ?? expectFrom(store, 3));
      for (const { block } of undone) expect(store.find(block.hash)).toBeUndefined();
    }
    const old = random.pick(chain.slice(3, 12));
    expect(toHex(store.prove(addressOf(1), [], old.root).accountProof[0])).not.toBe(
      toHex(store.prove(addressOf(1)).accountProof[0]),
    );
    // To before the archive began.
    store.rewind(chain[4].block);
    chain.length = 5;
    grow(store, 18);
    expectFrom(store, 3);
  });

  it("forgets all later states when it returns to its oldest one, and grows again", async () => {
    const { backend, chain, storeWith, grow, expectFrom } = await open(7);
    grow(storeWith(1), 4);
    const store = storeWith(ALL);
    grow(store, 3);
    await store.flush();
    grow(store, 2);
    const undone = chain.splice(3);
    store.rewind(chain[2].block);
    expectFrom(store, 2);
    expect(backend.archive).toEqual({ history: ALL, oldest: 2, indexedAfter: 2 });
    backend.transact((writer) => expect([3, 6, 8].flatMap(writer.getUndoData)).toEqual([]));
    grow(store, 3);
    expectFrom(store, 2);
    for (const { block } of undone) expect(store.find(block.hash)).toBeUndefined();
  });

  it("reads its oldest state with as few look-ups as a recent one", async () => {
    const { backend, chain, storeWith, grow } = await open(2);
    const store = storeWith(ALL);
    const paying = (index, balance) => () => {
      const account = { nonce: 0n, balance, codeHash: EMPTY_CODE_HASH };
      return { accounts: [{ address: addressOf(index), account, isStorageCleared: false, storage: [] }], codes: [] };
    };
    grow(store, 1, paying(0, 1n));
    for (let balance = 1n; balance < 60n; balance++) grow(store, 1, paying(1, balance));
    grow(store, 1, paying(0, 2n));
    const spies = [vi.spyOn(backend, "undoRow"), vi.spyOn(backend, "nextIndexed")];
    for (const { root } of [chain[0], chain.at(-2)]) {
      const reader = store.reader(root);
      for (const spy of spies) spy.mockClear();
      expect(reader.account(addressOf(0)).balance).toBe(1n);
      expect(spies.map((spy) => spy.mock.calls.length)).toEqual([1, 1]);
    }
  });

  it("keeps all states if reopened without a history setting, and prunes gradually once one is set", async () => {
    const { backend, chain, storeWith, grow, expectFrom } = await open(3);
    grow(storeWith(ALL), 50);
    grow(storeWith(undefined), 1);
    const store = storeWith(4);
    const first = store.reader(chain[0].root);
    expect(storeWith(undefined).history).toBe(ALL);
    grow(store, 1);
    expectFrom(store, 32);
    expect(() => first.account(addressOf(0))).toThrow(expect.objectContaining({ code: "unknown-state" }));
    for (const oldest of [48, 49]) {
      grow(store, 1);
      expectFrom(store, oldest);
    }
    expect([backend.archive, backend.undoRow(40, "n"), backend.nextIndexed("n", 0)]).toEqual([
      undefined,
      undefined,
      undefined,
    ]);
  });

  it("can be enabled again after a release without archive support has written to the store", async () => {
    const { backend, chain, storeWith, grow, expectFrom } = await open(4);
    const store = storeWith(ALL);
    grow(store, 20);
    backend.transact((writer) => writer.setVersions(backend.versions));
    storeWith(2).rewind(chain[10].block);
    chain.length = 11;
    grow(storeWith(2), 3);
    grow(store, 18);
    expectFrom(store, 11);
  });
});
