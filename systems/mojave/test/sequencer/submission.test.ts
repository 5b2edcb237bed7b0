import { setImmediate as turn } from "node:timers/promises";
import { addressOfKey, ChainNode, decodeRlp, encodeRlp, keccak256 } from "@coracle/evm";
import { expect, it, onTestFinished } from "vitest";
import { decodeCommand } from "../../src/sequencer/command.ts";
import { Submission } from "../../src/sequencer/submission.ts";
import { payer, payment, signedBy } from "../support/payments.ts";
import { tempChain } from "../support/temporary.ts";

const payments = Array.from({ length: 200 }, (_, nonce) => payment(nonce));
const accepted = (raw) => ({ hash: keccak256(raw) });

/** A sequencer whose log commits or refuses an entry when the test says so. */
async function sequencer(role = "primary", isReplaying = () => false) {
  const chain = await tempChain([], onTestFinished);
  const node = new ChainNode(chain);
  node.mine({ withdrawals: [{ index: 0n, validatorIndex: 0n, address: payer.address, amount: 10n ** 9n }] });
  const [entries, forwarded] = [[], []];
  const submission = new Submission({
    node,
    records: new Map(),
    log: {
      status: () => ({ role, primary: "leader" }),
      isReplaying,
      propose: (command) => new Promise((commit, refuse) => entries.push({ command, commit, refuse })),
    },
    forward: async (_, raw) => {
      forwarded.push(raw);
      return raw.map(accepted);
    },
  });
  return { node, submission, entries, forwarded };
}

async function hasSettled(promise) {
  const settled = () => true;
  return Promise.race([promise.then(settled, settled), turn(false)]);
}

it("concurrent transactions share log entries of bounded size, in order, and each gets its own result", async () => {
  const { submission, entries } = await sequencer();
  const sent = payments.toSpliced(3, 0, Uint8Array.of(2, 0xc0));
  const answers = sent.map((raw) => submission.submitOne(raw, undefined));
  expect(await hasSettled(Promise.race(answers))).toBe(false);
  expect(entries).toHaveLength(2);
  expect(entries.flatMap(({ command }) => decodeCommand(command).raw)).toEqual(payments);
  entries[0].commit();
  expect([await hasSettled(answers[0]), await hasSettled(answers.at(-1))]).toEqual([true, false]);
  entries[1].commit();
  const refused = { error: { code: -32000, message: expect.stringContaining("12 fields") } };
  expect(await Promise.all(answers)).toEqual(payments.map(accepted).toSpliced(3, 0, refused));
});

it("a long list of transactions is split into log entries of bounded size", async () => {
  const { submission, entries } = await sequencer();
  void submission.take(payments);
  const [first, second] = entries.map(({ command }) => decodeCommand(command).raw);
  expect([...first, ...second]).toEqual(payments);
  expect(Buffer.concat(first.slice(0, -1)).length).toBeLessThan(16 << 10);
});

it("a log entry has the senders after the three fields that released sequencers read", async () => {
  const { submission, entries } = await sequencer();
  const raw = payments.slice(0, 2);
  void submission.take(raw);
  expect(entries[0].command).toEqual(encodeRlp([1, 1, raw, [payer.address, payer.address]]));
  expect(decodeCommand(encodeRlp(decodeRlp(entries[0].command).slice(0, 3)))).toEqual({ kind: "transactions", raw });
});

it("a transaction that is sent again is logged once, and answered only when that entry is committed", async () => {
  const { submission, entries } = await sequencer();
  const [first, again] = [submission.take([payments[0]]), submission.take([payments[0], payments[0]])];
  expect(await hasSettled(again)).toBe(false);
  expect(entries).toHaveLength(1);
  entries[0].commit();
  expect([...(await first), ...(await again)]).toEqual(Array(3).fill(accepted(payments[0])));
});

it("a waiting or mined transaction that comes again with its sender is accepted, and not logged", async () => {
  const { node, submission, entries } = await sequencer();
  node.submit(payments[0]);
  node.mine({});
  node.submit(payments[1]);
  const again = payments.slice(0, 2);
  expect(await submission.take(again, [payer.address, payer.address])).toEqual(again.map(accepted));
  expect(entries).toEqual([]);
});

it("if the log refuses an entry, its transactions leave the pool, and all who sent them are told", async () => {
  const { node, submission, entries } = await sequencer();
  const calls = [submission.take(payments.slice(0, 3)), submission.take([payments[1]])];
  entries[0].refuse(new Error("the term is over"));
  const outcomes = await Promise.allSettled(calls);
  expect(outcomes.map(({ reason }) => reason?.code)).toEqual(["not-leader", "not-leader"]);
  expect(node.pool.size.all).toBe(0);
});

it("a new leader judges no transaction by a chain that lacks the blocks of earlier leaders", async () => {
  let isReplaying = true;
  const { node, submission, entries } = await sequencer("primary", () => isReplaying);
  const privateKey = new Uint8Array(32).fill(77);
  const raw = signedBy(privateKey, {});
  await expect(submission.take([raw])).rejects.toMatchObject({ code: "unreachable" });
  node.mine({ withdrawals: [{ index: 1n, validatorIndex: 0n, address: addressOfKey(privateKey), amount: 10n ** 9n }] });
  isReplaying = false;
  const answer = submission.take([raw]);
  entries[0].commit();
  expect(await answer).toEqual([accepted(raw)]);
});

it("a standby forwards transactions that come together in one request, and keeps them in its pool", async () => {
  const { node, submission, forwarded } = await sequencer("replica");
  const raw = payments.slice(0, 3);
  expect(await Promise.all(raw.map((each) => submission.submitOne(each, payer.address)))).toEqual(raw.map(accepted));
  expect(forwarded).toEqual([raw]);
  expect(node.pool.nextNonce(payer.address)).toBe(3n);
});

it("an error rejects every submission in the same group of transactions", async () => {
  const { node, submission } = await sequencer();
  node.submit = () => {
    throw new RangeError("the disk has failed");
  };
  const outcomes = await Promise.allSettled(payments.slice(0, 2).map((raw) => submission.submitOne(raw, undefined)));
  expect(outcomes.map(({ reason }) => reason?.message)).toEqual(Array(2).fill("the disk has failed"));
});

it.each([
  [[1, 2], 0],
  [[2, 1], 0],
  [[2], 1],
  [[1], 2],
])("if the log refuses the replacements %j of a transaction, the pool has version %i", async (refused, kept) => {
  const { node, submission, entries } = await sequencer();
  const versions = [1n, 2n, 3n].map((times) => signedBy(payer.privateKey, { maxFeePerGas: times * 10n ** 10n }));
  const calls = versions.map((raw) => submission.take([raw]));
  for (const index of refused) entries[index].refuse(new Error("the term is over"));
  for (const { commit } of entries) commit();
  await Promise.allSettled(calls);
  expect(node.pool.content().pending.map(({ encoded }) => encoded)).toEqual([versions[kept]]);
});
