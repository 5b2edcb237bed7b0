import { setImmediate as turn } from "node:timers/promises";
import { decodeBlock, encodeBlock, signTransaction, toHex } from "@coracle/evm";
import { hex } from "@scure/base";
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from "vitest";
import { encodeExtension } from "../../src/bridge/extension.ts";
import { EvmApplication } from "../../src/node/application.ts";
import { bridgeStateAt, surplusOf } from "../../src/node/minting.ts";
import { TransactionGossip } from "../../src/node/transaction-gossip.ts";
import { accounts, keys, publicKeyOf, TestChain } from "../precompiles/chain.ts";

let chain: TestChain;
beforeAll(async () => {
  chain = await TestChain.open(2);
}, 180_000);
afterAll(() => chain.close());

it("a validator that voted twice is reported, and stays in the set", async () => {
  const warnings: unknown[] = [];
  const application = new EvmApplication({
    node: chain.node,
    submit: () => {},
    publicKey: hex.encode(publicKeyOf(0)),
    logger: { info: () => {}, warn: (fields, message) => void warnings.push([message, fields]) },
  });
  const context = { height: 1n, time: 1000n, proposer: hex.encode(publicKeyOf(0)), extensions: [], voters: [] };
  const payload = await application.prepareProposal({ ...context, maxBytes: 10_000 });
  const first = { validator: hex.encode(publicKeyOf(1)), height: 1, round: 0, type: "prevote" } as const;
  const evidence = [{ first, second: first }] as never;
  const { validatorUpdates } = await application.commit(payload, { ...context, evidence });
  expect(validatorUpdates).toEqual([]);
  const fields = { validator: first.validator, operator: toHex(accounts[1]!), height: 1, round: 0 };
  expect(warnings).toEqual([[expect.stringContaining("voted twice"), fields]]);
});

const thief = new Uint8Array(20).fill(0xee);
const proposer = hex.encode(publicKeyOf(0));
const applicationOf = (revision = 1) =>
  new EvmApplication({ node: chain.node, submit: () => {}, publicKey: proposer, revision });
const contextOf = (locks: readonly object[] = []) => {
  const voters = [0, 1].map((index) => ({ publicKey: hex.encode(publicKeyOf(index)), power: 1 }));
  const extensions = voters.map((validator) => ({ validator, data: encodeExtension(locks as never) }));
  const height = chain.node.chain.head.number + 1n;
  return { height, time: 10_000_000n + height * 1000n, proposer, voters, extensions, maxBytes: 100_000 };
};

it("a proposed block with beacon chain withdrawals is rejected", async () => {
  const honest = await applicationOf().prepareProposal(contextOf());
  const { timestamp, coinbase, mixHash: prevRandao } = decodeBlock(honest).header;
  const withdrawals = [{ index: 0n, validatorIndex: 0n, address: thief, amount: 10n ** 9n }];
  const { block } = chain.node.build({ timestamp, coinbase, prevRandao, withdrawals });
  expect(await applicationOf().processProposal(honest, contextOf())).toEqual({ accept: true });
  const verdict = await applicationOf().processProposal(encodeBlock(block), contextOf());
  expect(verdict).toEqual({ accept: false, reason: "it pays withdrawals of a beacon chain" });
});

it("a proposed block is rejected unless it mints exactly the deposits that the votes agreed on", async () => {
  const lock = { sequence: 1n, recipient: thief, amount: 5n };
  const [without, right, other] = await Promise.all(
    [[], [lock], [{ ...lock, amount: 6n }]].map((locks) => applicationOf().prepareProposal(contextOf(locks))),
  );
  const accepts = async (payload, locks) => (await applicationOf().processProposal(payload, contextOf(locks))).accept;
  expect(await accepts(right, [lock])).toBe(true);
  for (const [payload, locks] of [
    [without, [lock]],
    [other, [lock]],
    [right, []],
  ])
    expect(await accepts(payload, locks)).toBe(false);

  const application = applicationOf();
  await application.commit(right!, { ...contextOf([lock]), evidence: [] } as never);
  expect(chain.balance(thief)).toBe(5n);
  expect(application.surplus).toBe(0n);
  // The same votes must not mint again.
  const next = decodeBlock(await application.prepareProposal(contextOf([lock])));
  expect(next.transactions).toEqual([]);
});

it("a restored chain records its new chain id revision once, before it mints any deposit", async () => {
  const context = contextOf([{ sequence: 2n, recipient: thief, amount: 5n }]);
  const first = await applicationOf(2).prepareProposal(context);
  expect((await applicationOf(2).processProposal(first, context)).accept).toBe(true);
  expect((await applicationOf(1).processProposal(first, context)).accept).toBe(false);
  const application = applicationOf(2);
  await application.commit(first, { ...context, evidence: [] } as never);
  const { revision, sequenceOffset, lastDeposit } = bridgeStateAt(chain.node.chain.state);
  expect([revision.number, lastDeposit.number]).toEqual([2n, 1n]);
  expect(sequenceOffset.number).toBe(decodeBlock(first).header.timestamp * 1_000_000n);
  const next = contextOf([{ sequence: 2n, recipient: thief, amount: 5n }]);
  const second = await application.prepareProposal(next);
  await application.commit(second, { ...next, evidence: [] } as never);
  expect(bridgeStateAt(chain.node.chain.state).lastDeposit.number).toBe(2n);
});

it("the sender of a proposed transaction is not recovered again when a peer's broadcast comes late", async () => {
  const { node } = chain;
  const fees = { maxFeePerGas: 10n ** 10n, maxPriorityFeePerGas: 0n, gasLimit: 21_000n };
  const fields = { type: 2, chainId: 31_611n, to: thief, value: 0n, data: new Uint8Array(), ...fees } as const;
  const [proposed, other] = [0n, 1n].map((nonce) => signTransaction({ ...fields, nonce }, keys[3]!));
  node.submit(proposed.encoded);
  const payload = await applicationOf().prepareProposal(contextOf());
  node.pool.remove(proposed);
  const gossip = new TransactionGossip(node, false);
  const application = new EvmApplication({ node, submit: (...it) => gossip.addFromPeer(...it), publicKey: proposer });
  expect(await application.processProposal(payload, contextOf())).toEqual({ accept: true });

  const submit = vi.spyOn(node, "submit");
  onTestFinished(() => submit.mockRestore());
  for (const { encoded } of [proposed, other]) application.onBroadcast(encoded, { needsRelay: false });
  expect(submit.mock.calls.map(([, sender]) => sender)).toEqual([accounts[3], undefined]);
  expect(node.pool.nextNonce(accounts[3]!)).toBe(2n);
  for (const transaction of [other, proposed]) node.pool.remove(transaction);
});

it("a proposal's transactions are taken from the pool instead of being decoded again", async () => {
  const { node } = chain;
  const fees = { maxFeePerGas: 10n ** 10n, maxPriorityFeePerGas: 0n, gasLimit: 21_000n };
  const fields = { type: 2, chainId: 31_611n, to: thief, value: 0n, data: new Uint8Array(), ...fees } as const;
  const pooled = node.pool.get(node.submit(signTransaction({ ...fields, nonce: 0n }, keys[3]!).encoded));
  onTestFinished(() => node.pool.remove(pooled));
  const payload = await applicationOf().prepareProposal(contextOf());
  using check = vi.spyOn(node.chain, "check");
  expect(await applicationOf().processProposal(payload, contextOf())).toEqual({ accept: true });
  expect(check.mock.calls[0][0].transactions[0]).toBe(pooled);
});

it("a block counts as committed only once the chain is on the disk, also when it is replayed", async () => {
  const context = { ...contextOf(), evidence: [] };
  const application = applicationOf();
  const payload = await application.prepareProposal(context);
  using flush = vi.spyOn(chain.node.chain, "flush");
  flush.mockRejectedValueOnce(new RangeError("the disk is full"));
  await expect(application.commit(payload, context as never)).rejects.toThrow("the disk is full");

  let finish = (): void => {};
  flush.mockReturnValueOnce(new Promise((resolve) => (finish = resolve)));
  const replayed = application.commit(payload, context as never);
  expect(await Promise.race([replayed, turn("waiting")])).toBe("waiting");
  finish();
  expect((await replayed).appHash).toEqual(chain.node.chain.headHash);
});

it("a balance increase without a deposit is detected", async () => {
  const { state } = chain.node.chain;
  const richer = {
    ...state,
    account: (address) => ({ ...state.account(address)!, balance: chain.balance(address) + 7n }),
  };
  const reader = { ...richer, storage: (address, key) => state.storage(address, key) };
  expect(surplusOf(state, { changed: [thief], state: { reader } as never, burnt: 0n })).toBe(7n);
  expect(surplusOf(state, { changed: [thief], state: { reader: state } as never, burnt: 3n })).toBe(3n);
  expect(bridgeStateAt(state).minted.number).toBe(10n);
});

it("a proposed block is rejected if a bug in the EVM would create coins in it", async () => {
  const payload = await applicationOf().prepareProposal(contextOf());
  const candidate = chain.node.chain.check(decodeBlock(payload));
  // The engine reports burnt fees, but no balance has shrunk by them.
  const check = vi.spyOn(chain.node.chain, "check").mockReturnValue({ ...candidate, burnt: candidate.burnt + 3n });
  onTestFinished(() => check.mockRestore());
  const verdict = await applicationOf().processProposal(payload, contextOf());
  expect(verdict).toEqual({ accept: false, reason: "it makes 3 abtc out of nothing" });
});
