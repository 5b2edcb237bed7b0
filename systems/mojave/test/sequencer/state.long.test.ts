import { mkdtempSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { readerStats } from "@coracle/base/readers";
import { ChainNode, decodeTransaction, encodeBlock, hashHeader, openChain, signTransaction, toHex } from "@coracle/evm";
import { afterEach, beforeEach, expect, it } from "vitest";
import { writeBackup } from "../../src/backup/copy.ts";
import { readNetwork } from "../../src/network/network.ts";
import { encodeMint, mintsDue, origins } from "../../src/records/mints.ts";
import { recordNames } from "../../src/records/names.ts";
import { openRecords } from "../../src/records/store.ts";
import { encodeCommand } from "../../src/sequencer/command.ts";
import { SequencerState } from "../../src/sequencer/state.ts";
import { payee, payer, payment } from "../support/payments.ts";

const { genesis } = await readNetwork();
const seal = new Uint8Array(65).fill(1);
const coins = encodeMint({ origin: origins.testCoins, to: payer.address, gwei: 10n ** 9n, source: "" });

let home: string;
const open = new Set();
beforeEach(() => {
  home = mkdtempSync(join(tmpdir(), "mojave-state-"));
});
afterEach(async () => {
  for (const store of open) await store.close();
  rmSync(home, { recursive: true });
});

/** Opens what one sequencer has on its disk. */
async function store(name, options = {}) {
  const dir = join(home, name);
  const chain = await openChain({ dir: join(dir, "chain"), genesis, finalityDistance: 0n });
  const records = openRecords(join(dir, "records"));
  const node = new ChainNode(chain);
  const state = new SequencerState({ chainDir: join(dir, "chain"), node, records, ...options });
  const close = async () => {
    open.delete(opened);
    await records.close();
    await chain.close();
  };
  const opened = { dir, chain, records, node, state, close };
  open.add(opened);
  return opened;
}

const entry = (index, command) => ({ epoch: 1, index, command: command ? encodeCommand(command) : new Uint8Array() });

/** Writes ten entries of all kinds, as a leader does. */
async function write(leader) {
  const entries = [entry(1), entry(2, { kind: "records", changes: [[recordNames.mint(0n), coins]] })];
  leader.state.apply(entries);
  for (let index = 3; index <= 10; index++) {
    const block = () => {
      const candidate = leader.node.build({ withdrawals: mintsDue(leader.records) });
      leader.state.expect(candidate);
      return { kind: "block", block: encodeBlock(candidate.block), seal };
    };
    const next =
      index % 3 === 1
        ? { kind: "transactions", raw: [payment(BigInt(index - 4) / 3n)] }
        : index === 9
          ? { kind: "records", changes: [["pause", Buffer.from("why")]] }
          : block();
    entries.push(entry(index, next));
    expect(leader.state.apply(entries.slice(-1))).toEqual([{}]);
  }
  return entries;
}

it("the size with which the log compares a snapshot is that of the chain's and the records' files", async () => {
  const leader = await store("a");
  await write(leader);
  await leader.state.flush();
  const sizes = ["chain/blocks", "chain/state", "records"].map((dir) => statSync(join(leader.dir, dir, "data.mdb")));
  expect(leader.state.sizeBytes()).toBe(sizes.reduce((sum, { size }) => sum + size, 0));
});

const facts = ({ chain, records, node, state }) => ({
  head: toHex(chain.headHash),
  records: [...records.list("")]
    .filter(([name]) => !name.startsWith("log/"))
    .map(([name, value]) => [name, toHex(value)]),
  waiting: node.pool.content().pending.map(({ hash }) => toHex(hash)),
  applied: state.applied(),
});

it("a sequencer reaches the same state from its own blocks as from replicated ones", async () => {
  const leader = await store("leader");
  const entries = await write(leader);
  const other = await store("other");
  other.state.apply(entries);
  expect(facts(other)).toEqual(facts(leader));
  expect(facts(leader).waiting).toHaveLength(1);
  expect(leader.chain.head.number).toBe(4n);
  expect(leader.chain.state.account(payee.address)?.balance).toBe(2n);
});

it("a sequencer makes the log wait while many writes are queued for its disk", async () => {
  const written = Promise.resolve();
  const queue = { length: 32, settled: () => written };
  const { state } = await store("other", { queue });
  expect(state.backpressure()).toBeUndefined();
  queue.length++;
  expect(state.backpressure()).toBe(written);
});

it.each([0, 1, 2, 3, 5])("a backup that ends after %i chunks lets the files reuse their pages", async (count) => {
  const leader = await store("leader");
  await write(leader);
  const rewrite = async (times) => {
    for (let i = 0; i < times; i++) {
      leader.records.write([["large", Buffer.alloc(200_000, i)]]);
      await leader.records.flush();
    }
    return statSync(join(leader.dir, "records", "data.mdb")).size;
  };
  const before = await rewrite(8);
  const backup = writeBackup(leader);
  for (let i = 0; i < count; i++) await backup.next();
  await backup.return(undefined);
  expect(await rewrite(16)).toBeLessThan(1.6 * before);
  expect(readerStats().open).toBe(0);
});

it("after a crash, a sequencer replays the log from the last flush, whatever was stored since", async () => {
  const leader = await store("leader");
  const entries = await write(leader);
  for (const flushed of [0, 4, 9]) {
    const name = `crashed-${flushed}`;
    const before = await store(name);
    before.state.apply(entries.slice(0, flushed));
    if (flushed > 0) await before.state.flush();
    before.state.apply(entries.slice(flushed));
    await before.close();
    const after = await store(name);
    expect(after.state.applied().index).toBe(flushed);
    after.state.apply(entries.slice(flushed));
    expect(facts(after)).toEqual(facts(leader));
    await after.close();
  }
});

it("a sequencer recovers if its disk lost blocks but kept the key-value records", async () => {
  const leader = await store("leader");
  const entries = await write(leader);
  const before = await store("lost");
  before.state.apply(entries.slice(0, 5));
  await before.state.flush();
  const { position: flushed } = before.chain;
  before.state.apply(entries.slice(5));
  before.chain.rewind(flushed);
  await before.close();
  const after = await store("lost");
  await expect(after.state.snapshot()).rejects.toThrow("reading its own log again");
  after.state.apply(entries.slice(5));
  expect(facts(after)).toEqual(facts(leader));
});

it("a sequencer's snapshot replaces a new member's leftover records, and survives a restart", async () => {
  const leader = await store("leader");
  const entries = await write(leader);
  const other = await store("other");
  other.records.write([["left", seal]]);
  const { at, chunks } = await leader.state.snapshot();
  await other.state.restore(at, chunks);
  expect(facts(other)).toEqual(facts(leader));
  await other.close();
  const again = await store("other");
  expect(facts(again)).toEqual(facts(leader));
  const next = [entry(11, { kind: "records", changes: [["pause", undefined]] })];
  again.state.apply(next);
  expect(again.records.get("pause")).toBeUndefined();
  expect(entries).toHaveLength(10);
});

it("a sequencer's state counts as empty after an interrupted snapshot transfer", async () => {
  const leader = await store("leader");
  const entries = await write(leader);
  const other = await store("other");
  other.state.apply(entries.slice(0, 1));
  expect(other.state.applied().index).toBe(1);
  const { at, chunks } = await leader.state.snapshot();
  async function* cut() {
    for await (const chunk of chunks) {
      yield chunk.subarray(0, chunk.length >> 1);
      return;
    }
  }
  await expect(other.state.restore(at, cut())).rejects.toThrow("cut short");
  expect(other.state.applied()).toEqual({ epoch: 0, index: 0 });
});

it("a sequencer refuses a block that does not extend the head, or that mints coins that are not due", async () => {
  const { node, state, records, chain } = await store("one");
  const stale = node.build({});
  const command = (candidate) => ({ kind: "block", block: encodeBlock(candidate.block), seal });
  const [first] = state.apply([entry(1, command(node.build({ extraData: Uint8Array.of(1) })))]);
  expect(first).toEqual({});
  const [second] = state.apply([entry(2, command(stale))]);
  expect(second.refused).toContain("builds on");
  const withdrawals = [{ index: 0n, validatorIndex: 0n, address: payer.address, amount: 5n }];
  const [third] = state.apply([entry(3, command(node.build({ withdrawals })))]);
  expect(third.refused).toContain("credits");
  expect(chain.head.number).toBe(1n);
  expect(records.get(recordNames.seal(1n))).toEqual(seal);
  expect(toHex(hashHeader(chain.head))).toBe(toHex(chain.headHash));
});

it("a sequencer halts at an unknown log entry", async () => {
  const { state } = await store("one");
  const [known] = [encodeCommand({ kind: "records", changes: [] })];
  const newer = Uint8Array.from(known);
  newer[1] = 3;
  expect(() => state.apply([{ epoch: 1, index: 1, command: newer }])).toThrow("newer version");
});

it("a standby takes a transaction's sender from the entry, and recovers it if the entry has none", async () => {
  const leader = await store("leader");
  await write(leader);
  // The payer has no signature on this one, so only the entry can have told the pool.
  const fields = { ...decodeTransaction(payment(3)), to: payer.address };
  const unsigned = signTransaction(fields, payee.privateKey);
  leader.state.apply([
    entry(11, { kind: "transactions", raw: [unsigned.encoded], senders: [payer.address] }),
    entry(12, { kind: "transactions", raw: [payment(4)] }),
  ]);
  expect(leader.node.pool.nextNonce(payer.address)).toBe(5n);
});

it("a leader executes a committed block that is not the one it has built", async () => {
  const [leader, other] = [await store("leader"), await store("other")];
  const theirs = other.node.build({ extraData: Uint8Array.of(1) }).block;
  leader.state.expect(leader.node.build({ extraData: Uint8Array.of(2) }));
  expect(leader.state.apply([entry(1, { kind: "block", block: encodeBlock(theirs), seal })])).toEqual([{}]);
  expect(leader.chain.headHash).toEqual(hashHeader(theirs.header));
});

it("a sequencer whose chain has lost a sealed block for good is damaged", async () => {
  const leader = await store("leader");
  await write(leader);
  leader.state.requireSealedBlocks();
  leader.chain.rewind(leader.chain.positionAt(3n));
  expect(() => leader.state.requireSealedBlocks()).toThrow("is damaged: it has lost block 4");
  await expect(leader.state.snapshot()).rejects.toMatchObject({ code: "damaged" });
});

it("a standby that has not taken the leader's last block halts at the next, and is not called damaged", async () => {
  const entries = await write(await store("leader"));
  const { state } = await store("other");
  expect(() => state.apply(entries.with(2, entry(3)))).toThrow(expect.objectContaining({ code: "invalid" }));
});

it("sequencers' digests ignore pruned seals and the time of the last flush, and no other record", async () => {
  const [leader, other] = [await store("leader"), await store("other")];
  other.state.apply(await write(leader));
  await other.state.flush();
  other.records.write([[recordNames.seal(1n), undefined]]);
  expect(other.state.digest(undefined)).toEqual(leader.state.digest(undefined));
  other.records.write([[recordNames.withdrawal(1n), seal]]);
  expect(other.state.digest(undefined)).not.toEqual(leader.state.digest(undefined));
});
