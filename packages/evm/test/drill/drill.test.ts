import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { fromHex, toHex } from "../../src/bytes/hex.ts";
import { ChainHistory } from "../../src/drill/history.ts";
import { Payments } from "../../src/drill/payments.ts";
import { decodeTransaction } from "../../src/transaction/codec.ts";

const hash = (text) => `0x${text.repeat(64)}`;

/** A peer that has the blocks with these hashes, and accepts transactions while `isUp`. */
function fakePeer(name, hashes) {
  const peer = { name, hashes, isUp: true, taken: [] };
  const methods = {
    eth_blockNumber: () => `0x${(peer.hashes.length - 1).toString(16)}`,
    eth_getBlockByNumber: (quantity) => {
      const height = Number(quantity);
      return { hash: peer.hashes[height], parentHash: peer.hashes[height - 1], transactions: [] };
    },
    eth_sendRawTransaction: (raw) => {
      peer.taken.push(raw);
      return toHex(decodeTransaction(fromHex(raw)).hash);
    },
  };
  return Object.assign(peer, {
    ask: async (method, ...params) => (peer.isUp ? methods[method](...params) : undefined),
  });
}

describe("the chain history", () => {
  it("begins with the newest block, and reports a block with the wrong parent hash", async () => {
    const peer = fakePeer("a", ["1", "2", "3"].map(hash));
    const history = new ChainHistory();
    await history.advance([peer]);
    expect([history.firstHeight, history.height]).toEqual([2, 2]);
    peer.hashes = ["1", "2", "4", "5"].map(hash);
    const [added] = await history.advance([fakePeer("behind", [hash("1")]), peer]);
    expect(added).toMatchObject({ height: 3, hash: hash("5") });
    expect(history.problems).toEqual([`block 3 follows ${hash("4")}, and block 2 is ${hash("3")}`]);
  });

  it("has no gap when it starts from two peers concurrently and one is behind", async () => {
    const hashes = ["1", "2", "3", "4", "5"].map(hash);
    const [behind, ahead] = [fakePeer("behind", hashes.slice(0, 2)), fakePeer("ahead", hashes)];
    const history = new ChainHistory();
    const added = await Promise.all([history.advance([behind]), history.advance([ahead])]);
    expect(added.flat().map(({ height }) => height)).toEqual([1, 2, 3, 4]);
    expect(await history.differences([ahead], history.firstHeight, history.height)).toEqual([]);
  });

  it("names a peer that shows another block for a while, once", async () => {
    const [leader, deposed] = [fakePeer("leader", ["1", "2"].map(hash)), fakePeer("deposed", ["1", "9"].map(hash))];
    const history = new ChainHistory();
    for (const peer of [leader, deposed, leader, deposed]) await history.advance([peer]);
    deposed.hashes = leader.hashes;
    expect(await history.differences([leader, deposed], 1, 1)).toEqual([]);
    expect(history.problems).toEqual([`deposed showed ${hash("9")} as block 1, which was ${hash("2")}`]);
  });

  it("names peers whose blocks differ from the recorded ones", async () => {
    const [one, other] = [
      ["1", "2", "3"],
      ["1", "2", "9"],
    ].map((texts, n) => fakePeer(`p${n}`, texts.map(hash)));
    const history = new ChainHistory();
    await history.advance([one]);
    expect(await history.differences([one], 2, 2)).toEqual([]);
    expect(await history.differences([one, other], 2, 2)).toEqual([
      `block 2 is ${hash("9")} at p1, and was ${hash("3")}`,
    ]);
  });
});

describe("payments", () => {
  beforeEach(() => void vi.useFakeTimers({ toFake: ["performance"] }));
  afterEach(() => void vi.useRealTimers());

  it.each([
    [true, 0, "never sent again where an answer is final"],
    [false, 40, "sent again where it is not"],
  ])("with isAnswerFinal %s, %i accepted payments are resent: %s", async (isAnswerFinal, again) => {
    const payments = new Payments({ chainId: 1n, isAnswerFinal });
    const peer = fakePeer("a", [hash("1")]);
    await payments.send([peer], true);
    expect(peer.taken).toHaveLength(40);
    vi.advanceTimersByTime(21_000);
    await payments.send([peer], true);
    expect(peer.taken).toHaveLength(40 + again);
    expect(payments.overdue).toHaveLength(40);
  });

  it("without an answer are sent again, and count once they are in a block", async () => {
    const payments = new Payments({ chainId: 1n, isAnswerFinal: true });
    const peer = fakePeer("a", [hash("1")]);
    peer.isUp = false;
    await payments.send([peer], true);
    vi.advanceTimersByTime(6000);
    peer.isUp = true;
    await payments.send([peer], false);
    const transactions = peer.taken.map((raw) => toHex(decodeTransaction(fromHex(raw)).hash));
    expect(new Set(transactions).size).toBe(40);
    payments.settle([{ height: 1, hash: hash("1"), transactions, extraData: "0x", seenAt: 0 }]);
    expect([payments.final, payments.waiting, payments.overdue.length]).toEqual([40, 0, 0]);
  });
});
