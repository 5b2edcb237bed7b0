import { Random } from "@coracle/sim";
import { describe, expect, it } from "vitest";
import { EMPTY_ROOT, toHex } from "../../src/index.ts";
import { testFolder } from "../chain/support.ts";
import { opened } from "./stores.ts";
import { addressOf, blockOf, expectSame, randomChanges, Twin } from "./twin.ts";

describe.each(["in memory", "on disk"])("a state store %s", (where) => {
  const open = async (options) => opened({ ...options, ...(where === "on disk" && { dir: testFolder() }) });

  it.each([1, 2])("agrees with plain maps over blocks, forks and rewinds (seed %i)", async (seed) => {
    const random = new Random(seed);
    const store = await open({ history: 5 });
    let chain = [{ block: undefined, root: EMPTY_ROOT, twin: new Twin() }];
    let oldest = 1;
    for (let step = 1; step < 40; step++) {
      const back = random.chance(0.2) ? random.int(Math.max(1, chain.length - oldest)) : 0;
      chain = chain.slice(0, chain.length - back);
      const parent = chain.at(-1);
      if (random.chance(0.1) && parent.block) store.rewind(parent.block);
      const changes = random.chance(0.1) ? { accounts: [], codes: [] } : randomChanges(random, parent.twin);
      const twin = parent.twin.after(changes);
      const block = blockOf(chain.length, step);
      expect(toHex(store.commit(parent.root, changes, block)), `step ${step}`).toBe(toHex(twin.root));
      chain.push({ block, root: twin.root, twin });
      expect(store.head).toMatchObject({ block, root: twin.root });
      oldest = Math.max(oldest, chain.length - 6);
      expect(store.kept).toMatchObject(chain.slice(oldest).map(({ block, root }) => ({ block, root })));
      const some = random.pick(chain.slice(oldest));
      expectSame(store.reader(some.root), some.twin);
    }
  });

  it("chains uncommitted states on each other, until they are stored or discarded", async () => {
    const random = new Random(7);
    const store = await open();
    const twins = [new Twin()];
    const drafts = [EMPTY_ROOT];
    for (let index = 0; index < 4; index++) {
      const changes = randomChanges(random, twins[index]);
      twins.push(twins[index].after(changes));
      drafts.push(store.draft(drafts[index], changes));
    }
    const rival = store.draft(drafts[1], randomChanges(random, twins[1]));
    expect(store.head).toBeUndefined();
    for (const index of [1, 2, 3]) {
      expect(store.keep(drafts[index], blockOf(index))).toEqual(twins[index].root);
      expectSame(store.reader(), twins[index]);
      expectSame(drafts[4].reader, twins[4]);
    }
    store.keep(rival, blockOf(2, 1));
    expect(store.kept.map(({ root }) => root)).toEqual([twins[1].root, rival.root]);
    expect(() => drafts[4].reader.account(addressOf(0))).toThrow(expect.objectContaining({ code: "unknown-state" }));
    expect(() => store.keep(drafts[4], blockOf(4))).toThrow(/parent of block 4.*Blocks 1 to 2/);
    store.keep(drafts[2], blockOf(2));
    expectSame(store.reader(), twins[2]);
  });

  it("commits the same block idempotently", async () => {
    const random = new Random(8);
    const store = await open();
    const changes = [0, 1, 2].map(() => randomChanges(random, new Twin()));
    const commitAll = () => {
      let root = EMPTY_ROOT;
      return changes.map((change, index) => {
        root = store.commit(root, change, blockOf(index));
        return root;
      });
    };
    const roots = commitAll();
    expect(commitAll()).toEqual(roots);
    expect(store.kept.map(({ block }) => block)).toEqual([0, 1, 2].map((index) => blockOf(index)));
  });

  it("commits many blocks at once or none of them", async () => {
    const random = new Random(9);
    const store = await open({ history: 3 });
    let twin = new Twin();
    const commit = (index) => {
      const changes = randomChanges(random, twin);
      const before = twin.root;
      twin = twin.after(changes);
      expect(store.commit(before, changes, blockOf(index))).toEqual(twin.root);
    };
    commit(0);
    const first = twin;
    store.batch(() => [1, 2].forEach(commit));
    expectSame(store.reader(), twin);
    expect(store.kept).toHaveLength(3);
    const [before, kept] = [twin, store.kept];
    const failing = () => {
      [3, 4, 5, 6].forEach(commit);
      store.rewind(blockOf(4));
      throw new RangeError("the next block is wrong");
    };
    expect(() => store.batch(failing)).toThrow(RangeError);
    expect(store.kept).toEqual(kept);
    expectSame(store.reader(), before);
    expectSame(store.reader(kept[0].root), first);
  });

  it.each([300, 3000, 1 << 20])("is copied to another store in snapshot chunks of %i bytes", async (maxBytes) => {
    const random = new Random(10);
    const store = await open();
    let twin = new Twin();
    for (let index = 0; index < 6; index++) {
      const changes = randomChanges(random, twin);
      store.commit(twin.root, changes, blockOf(index));
      twin = twin.after(changes);
    }
    const copy = await open();
    copy.commit(EMPTY_ROOT, randomChanges(random, new Twin()), blockOf(0, 1));
    const chunks = [...store.snapshot(twin.root, maxBytes)];
    const restore = copy.restore(twin.root, blockOf(5));
    for (const [index, chunk] of chunks.entries()) {
      expect(restore.isComplete).toBe(false);
      for (const wrong of [chunks[index + 1], chunks[index - 1], damaged(chunk, random), chunk.subarray(1)])
        if (wrong) expect(() => restore.add(wrong)).toThrow(expect.objectContaining({ name: "EvmError" }));
      restore.add(chunk);
    }
    expect(restore.isComplete).toBe(true);
    expect(copy.head).toMatchObject({ root: twin.root, block: blockOf(5) });
    expectSame(copy.reader(), twin);
    const changes = randomChanges(random, twin);
    expect(copy.commit(twin.root, changes, blockOf(6))).toEqual(twin.after(changes).root);
  });
});

function damaged(bytes, random) {
  const copy = Uint8Array.from(bytes);
  copy[random.int(copy.length)] ^= 1 << random.int(8);
  return copy;
}
