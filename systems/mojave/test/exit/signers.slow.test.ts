/** Real signers in this process, with sequencers that fail in ways that the real ones never would. */

import { addressOfKey, concat, encodeBlock, toHex } from "@coracle/evm";
import { silentLogger } from "@coracle/pod";
import { until } from "@coracle/testing";
import { expect, it, onTestFinished, vi } from "vitest";
import { encodeBatch, lastBatch } from "../../src/batch/batch.ts";
import { Draft } from "../../src/bridge/ledger/draft.ts";
import { resumeChecker } from "../../src/checks/resume.ts";
import { createCustodyBridge } from "../../src/custody/task.ts";
import { ConflictingChainError } from "../../src/errors.ts";
import { claim } from "../../src/exit/claim.ts";
import { SILENCE_BLOCKS } from "../../src/exit/grounds.ts";
import { requestTakeover } from "../../src/exit/takeover.ts";
import { OVERDUE_BLOCKS } from "../../src/fees/wait.ts";
import { forcedScript } from "../../src/forced/envelope.ts";
import { openStores } from "../../src/integrity/stores.ts";
import { ruleChangeData } from "../../src/leader/epoch.ts";
import { withTakeover } from "../../src/leader/key-history.ts";
import { sealingOf } from "../../src/leader/rotation.ts";
import { sealBlock } from "../../src/leader/seal.ts";
import { SealedChain } from "../../src/node/blocks.ts";
import { BitcoinFollower } from "../../src/node/from-bitcoin.ts";
import { NodeGuard } from "../../src/node/guard.ts";
import { missedTakeover, rememberKeyHistory, requireSealer } from "../../src/node/sealers.ts";
import { rebuild } from "../../src/rebuild/backup.ts";
import { activationPieces } from "../../src/records/activation.ts";
import { firstHeight } from "../../src/records/first-height.ts";
import { encodeMint, origins, unusedMintNumber } from "../../src/records/mints.ts";
import { recordNames } from "../../src/records/names.ts";
import { ruleChangeDue } from "../../src/rules/request.ts";
import { ON_CHAIN_RULES } from "../../src/rules/rules.ts";
import { encodeTerms } from "../../src/settlement/takeover.ts";
import { approvedRefundIds, approveRefund } from "../../src/signer/refund-approvals.ts";
import { Signer } from "../../src/signer/signer.ts";
import { signedBy } from "../support/payments.ts";
import { KEY, NETWORK, openRollup, ROLLUP, SEQUENCER, type TestRollup, USER_KEY, WALLET } from "../support/rollup.ts";
import { funded, settle } from "../support/settlement.ts";
import { tempDir } from "../support/temporary.ts";
import { testTerm } from "../support/term.ts";
import { withdrawalCall } from "../support/withdraw.ts";
import { ANY_KEY, keyOf, spend, takeoverBy, vaultOf } from "./support.ts";

const [VAULT, HOME, NEW_KEY] = [vaultOf(1, 2, 3), vaultOf(5, 6), keyOf(21)];
const FEE_LIMIT_BLOCKS = 5;
const WITH_RULES = {
  ...NETWORK,
  genesis: { ...NETWORK.genesis, config: { ...NETWORK.genesis.config, onChainRules: ON_CHAIN_RULES } },
};

/** A rollup with one settled withdrawal, and two signers. */
async function start(network = WITH_RULES, home = HOME.address) {
  const [bitcoin, rollup] = [funded(), await openRollup(true, network.genesis)];
  onTestFinished(() => rollup[Symbol.asyncDispose]());
  const activation = { chain: `regtest ${await bitcoin.hashAt(0)}`, script: toHex(VAULT.script), confirmations: 1 };
  for (const to of activationPieces({ ...activation, start: 1, from: 1, withdrawal: 0 }))
    rollup.records.write([
      [
        recordNames.mint(unusedMintNumber(rollup.records)),
        encodeMint({ origin: origins.activation, to, gwei: 0n, source: "" }),
      ],
    ]);
  bitcoin.pay([
    { satoshis: 10n ** 8n, script: VAULT.script },
    { satoshis: 0n, script: concat(Uint8Array.of(0x6a, 20), SEQUENCER) },
  ]);
  const withdraw = async (on: TestRollup = rollup, tamper = (): void => undefined) => {
    const nonce = on.node.pool.nextNonce(addressOfKey(USER_KEY));
    on.node.submit(signedBy(USER_KEY, { nonce, ...withdrawalCall(10n ** 17n, home) }));
    const change = network === WITH_RULES && ruleChangeDue(on.chain, on.records);
    on.mine(change ? { extraData: ruleChangeData(1, 0, change) } : {});
    on.prove();
    tamper();
    expect(await settle(on, bitcoin)).toBeUndefined();
    bitcoin.mine();
  };
  await withdraw();
  const dirs = [tempDir(onTestFinished), tempDir(onTestFinished)];
  const startSigner = async (index: number, custody = VAULT.custody, retainedBlocks?: number) => {
    const guard = await NodeGuard.create({ member: "signer", dir: dirs[index], logger: silentLogger });
    const signer = new Signer({
      ...{ guard, network, bitcoin, custody, key: VAULT.keys[index], successor: addressOfKey(NEW_KEY) },
      ...{ confirmations: 1, maxFeeRate: 200, feeLimitBlocks: FEE_LIMIT_BLOCKS, pollMs: 25, logger: silentLogger },
      retainedBlocks,
      approvedRefundIds: () => approvedRefundIds(dirs[index]),
    } as never);
    const stopping = new AbortController();
    const running = signer
      .run(stopping.signal)
      .then(() => signer.close())
      .then(() => guard.stop());
    const stop = () => Promise.all([stopping.abort(), running]).then(() => undefined);
    onTestFinished(stop);
    await until(() => signer.lag === undefined);
    const service = signer.exitService();
    return { name: `signer ${index}`, signer, service, stop, call: (method, params) => service[method](...params) };
  };
  const signers = [await startSigner(0), await startSigner(1)];
  const untilLeft = (blocks: number) =>
    until(() => signers.every(({ signer }) => signer.status().lastCommitment?.blocksUntilTakeover === blocks));
  return { bitcoin, dirs, rollup, signers, withdraw, startSigner, untilLeft };
}

it("a stranger gets a payout once, only near the signers' own fee rate, and despite a signer that lies", async () => {
  const { bitcoin, signers } = await start();
  const { service } = signers[0];
  for (const rate of [bitcoin.fee + 1.1, 0.1, Number.NaN])
    expect(await service.signPayout(rate, "")).toEqual({ refusal: expect.stringContaining("signs only for") });
  const plan = { ...(await service.planPayout()), feeRate: 100, numbers: [7], vault: HOME.custody };
  expect(await claim(bitcoin, [{ name: "liar", call: async () => plan }, ...signers])).toMatchObject({
    numbers: [0],
    feeRate: bitcoin.fee,
  });
  await expect(claim(bitcoin, signers)).rejects.toThrow("waits for");
  bitcoin.mine();
  await expect(claim(bitcoin, signers)).rejects.toThrow("no settled withdrawal is unpaid");
});

it("signers keep to a fee limit until it expires, which gives no ground for a takeover", async () => {
  const { bitcoin, signers, withdraw, untilLeft } = await start(WITH_RULES, `${HOME.address}?maxfee=1000`);
  bitcoin.mine(FEE_LIMIT_BLOCKS - 2);
  await withdraw();
  await until(() => signers.every(({ signer }) => signer.status().height === 2 && !signer.lag));
  bitcoin.fee = 50;
  await expect(claim(bitcoin, signers)).rejects.toThrow("can't afford");
  bitcoin.mine();
  expect(await claim(bitcoin, signers)).toMatchObject({ numbers: [0], feeRate: 50 });
  await untilLeft(SILENCE_BLOCKS - 1);
});

it("a restart reads only new blocks, each once, also after a reorg and with a further vault in CUSTODY", async () => {
  const { bitcoin, signers, withdraw, startSigner } = await start();
  const { txid } = await claim(bitcoin, signers);
  bitcoin.mine();
  await until(() => signers[0].signer.status().vault.held === "90000000");
  for (const { stop } of signers) await stop();
  bitcoin.reorganise(1, [txid]);
  await withdraw();
  const fetched = vi.spyOn(bitcoin, "block");
  const { service } = await startSigner(0, VAULT.custody + HOME.custody.slice(1));
  expect(await service.planPayout()).toMatchObject({ numbers: [0, 1] });
  expect(fetched).toHaveBeenCalledTimes(3);
});

it("a signer prunes only what was committed long ago, and still owes the withdrawals in it", async () => {
  const { bitcoin, dirs, rollup, signers, withdraw, startSigner } = await start();
  for (const { stop } of signers) await stop();
  rollup.mine({ count: 8 });
  await withdraw();
  bitcoin.mine(2 * SILENCE_BLOCKS);
  const { signer, stop } = await startSigner(0, VAULT.custody, 2);
  rollup.mine({ count: 4 });
  await withdraw();
  await until(() => signer.status().height === 15);
  await stop();
  const stores = await openStores({ dir: dirs[0], genesis: WITH_RULES.genesis, logger: silentLogger });
  expect(firstHeight(stores.chain)).toBe(10n);
  await stores.close();
  const restarted = await startSigner(0, VAULT.custody, 2);
  expect(await restarted.service.planPayout()).toMatchObject({ numbers: [0, 1, 2] });
  expect(restarted.signer.status()).toMatchObject({ lastCommitment: { blocksUntilTakeover: 0 } });
});

it("sequencers that commit but censor can't hold up what was settled before, and lose the rollup", async () => {
  const { bitcoin, signers, withdraw, untilLeft } = await start();
  await spend(bitcoin, HOME.script, {
    reveals: forcedScript(signedBy(keyOf(30), { nonce: 0n, to: SEQUENCER, maxFeePerGas: 10n ** 9n }), ANY_KEY),
  });
  await claim(bitcoin, signers);
  bitcoin.mine(20);
  await withdraw();
  bitcoin.mine(40);
  await withdraw();
  bitcoin.mine(SILENCE_BLOCKS - 62);
  await untilLeft(1);
  expect(await claim(bitcoin, signers)).toMatchObject({ numbers: [1] });
  await expect(requestTakeover(bitcoin, signers, NEW_KEY)).rejects.toThrow("have 1 more blocks");
  bitcoin.mine();
  await untilLeft(0);
  await expect(requestTakeover(bitcoin, signers, keyOf(22))).rejects.toThrow("has not set SEQUENCER_SUCCESSOR");
  const { terms } = await requestTakeover(bitcoin, signers, NEW_KEY);
  for (const change of [{ expiry: 1_000 }, { number: 2 }, { threshold: 1 }, { chainId: 1n }]) {
    const other = takeoverBy(VAULT, NEW_KEY, { ...terms, ...change }, 0);
    expect(await signers[0].service.signTakeover(toHex(encodeTerms(other)), toHex(other.consent))).toHaveProperty(
      "refusal",
    );
  }
});

it("sequencers that commit lose the rollup while a settled withdrawal stays unpaid for a day", async () => {
  const { bitcoin, signers, withdraw, untilLeft } = await start();
  bitcoin.mine(SILENCE_BLOCKS - 1);
  await withdraw();
  await until(() => signers.every(({ signer }) => signer.status().height === 2 && !signer.lag));
  await untilLeft(0);
  await expect(requestTakeover(bitcoin, signers, NEW_KEY)).resolves.toMatchObject({ terms: { number: 1 } });
  await claim(bitcoin, signers);
  bitcoin.mine();
  await untilLeft(SILENCE_BLOCKS - 1);
});

it("signers and a rebuild refuse a block that returns a payable withdrawal, also one to a planned vault", async () => {
  const { bitcoin, rollup, signers, withdraw, startSigner } = await start();
  await signers[0].stop();
  const { signer } = await startSigner(0, VAULT.custody + HOME.custody.slice(1));
  const { txid } = signer.status().lastCommitment;
  const draft = new Draft(rollup.records);
  draft.addMint({ origin: origins.refundMarker, to: new Uint8Array(20), gwei: 0n, source: "" });
  draft.addMint({ origin: origins.returned, to: addressOfKey(USER_KEY), gwei: 10n ** 8n, source: "0" });
  rollup.records.write(draft.drainChanges());
  await withdraw();
  await until(() => signer.status().problem !== undefined);
  expect(signer.status()).toMatchObject({
    problem: expect.stringContaining("Block 2 is refused"),
    lastCommitment: { txid },
    vault: { shortfall: "0" },
  });
  const { wallet, script } = takeoverBy(VAULT, NEW_KEY);
  await spend(bitcoin, wallet, { reveals: script });
  bitcoin.mine();
  await using next = await openRollup(false, WITH_RULES.genesis);
  await expect(rebuild({ network: WITH_RULES, bitcoin, key: NEW_KEY }, next.node, next.records)).rejects.toThrow(
    new RegExp(`Block 2 is refused.*should be ${txid}`),
  );
});

it("a node tells a false takeover from a true one without reading old blocks again", async () => {
  const { bitcoin, signers } = await start();
  for (const { stop } of signers) await stop();
  const own = await openRollup(false, WITH_RULES.genesis);
  const follower = new BitcoinFollower({
    ...{ bitcoin, node: own.node, records: own.records, sealer: SEQUENCER, checks: { testCoins: NETWORK.testCoins } },
    ...{ confirmations: 1, pollMs: 25, logger: silentLogger },
  });
  const stopping = new AbortController();
  const running = follower.run(stopping.signal);
  onTestFinished(() => Promise.all([stopping.abort(), running]).then(() => own[Symbol.asyncDispose]()));
  await until(() => follower.lag === undefined);
  const [tip, fetched] = [await bitcoin.tip(), vi.spyOn(bitcoin, "block")];
  for (const { wallet, script } of [takeoverBy(HOME, keyOf(22), { number: 2 }), takeoverBy(VAULT, NEW_KEY)])
    await spend(bitcoin, wallet, { reveals: script });
  bitcoin.mine();
  await until(() => follower.progress?.takeover?.number === 1);
  expect(Math.min(...fetched.mock.calls.map(([{ height }]) => height))).toBe(tip.height + 1);
});

it("a stranger's claims leave the leader time for an approved refund", async () => {
  const { bitcoin, dirs, signers, withdraw } = await start();
  const { service, signer } = signers[0];
  await claim(bitcoin, signers);
  const stray = bitcoin.pay([{ satoshis: 50_000n, script: VAULT.script }]);
  await withdraw();
  await until(() => signer.status().height === 2 && !signer.lag);
  expect(await service.planPayout()).toMatchObject({ numbers: [1] });
  await approveRefund(dirs[0], stray, HOME.address);
  expect(await service.planPayout()).toEqual({ refusal: expect.stringContaining("more blocks to refund") });
  bitcoin.mine(OVERDUE_BLOCKS);
  expect(await service.planPayout()).toMatchObject({ numbers: [1] });
});

it("a stranger's claims leave the leader time to move the coins to a new vault", async () => {
  const { bitcoin, signers, withdraw, startSigner } = await start();
  await claim(bitcoin, signers);
  await withdraw();
  await signers[0].stop();
  const { service } = await startSigner(0, VAULT.custody + HOME.custody.slice(1));
  expect(await service.planPayout()).toEqual({ refusal: expect.stringContaining("12 more blocks to move") });
  bitcoin.mine(OVERDUE_BLOCKS);
  expect(await service.planPayout()).toMatchObject({ numbers: [1] });
});

it("new sequencers replace an invalid commitment, and the old key's later ones are void", async () => {
  const { bitcoin, rollup, signers, withdraw, untilLeft } = await start();
  await withdraw(rollup, () =>
    rollup.records.write([[recordNames.batch(2n), encodeBatch({ ...lastBatch(rollup.records), hash: ANY_KEY })]]),
  );
  bitcoin.mine(SILENCE_BLOCKS - 1);
  await untilLeft(0);
  const { terms, scriptFor } = await requestTakeover(bitcoin, signers, NEW_KEY);
  await spend(bitcoin, terms.wallet, { reveals: scriptFor(WALLET.publicKey) });
  bitcoin.pay([{ satoshis: 10n ** 8n, script: terms.wallet }]);
  await withdraw();
  const rebuilt = async (key: Uint8Array, lastCommitment?: string) => {
    const next = await openRollup(false, WITH_RULES.genesis);
    onTestFinished(() => next[Symbol.asyncDispose]());
    await rebuild({ network: WITH_RULES, bitcoin, key, lastCommitment }, next.node, next.records);
    return next;
  };
  const { txid } = signers[0].signer.status().lastCommitment;
  await expect(rebuilt(KEY)).rejects.toThrow("Signers have named new sequencers");
  await expect(rebuilt(NEW_KEY)).rejects.toThrow(`which should be ${txid}`);
  await withdraw(await rebuilt(NEW_KEY, txid));
  await until(() => signers.every(({ signer }) => signer.status().height === 2 && !signer.lag));
  expect(await claim(bitcoin, signers)).toMatchObject({ numbers: [0, 1] });
  expect((await rebuilt(NEW_KEY)).chain.head.number).toBe(2n);
});

/** Mines a takeover, and rebuilds the rollup with its key. */
async function takeOver(bitcoin): Promise<TestRollup> {
  const { wallet, script } = takeoverBy(VAULT, NEW_KEY);
  await spend(bitcoin, wallet, { reveals: script });
  bitcoin.mine();
  const next = await openRollup(false, WITH_RULES.genesis);
  onTestFinished(() => next[Symbol.asyncDispose]());
  await rebuild({ network: WITH_RULES, bitcoin, key: NEW_KEY }, next.node, next.records);
  return next;
}

it("after a takeover, signers refuse the token alone, and sign for the new leader", async () => {
  const { bitcoin, signers } = await start();
  const byToken = () => signers[0].signer.sign({ kind: "accept", address: VAULT.address });
  expect(await byToken()).toHaveProperty("signatures");
  const { chain, records } = await takeOver(bitcoin);
  await until(async () => (await signers[0].service.info()).takeovers === 1);
  expect(await byToken()).toEqual({ refusal: expect.stringContaining("not signed with their present key") });
  const term = testTerm(chain, { key: NEW_KEY, records });
  await createCustodyBridge({
    ...{ bitcoin, confirmations: 1, settled: () => 1n, wanted: async () => VAULT.custody },
    signers: () => signers.map(({ name, signer }) => ({ name, sign: (request) => signer.sign(request) })),
  }).run(term, term.end);
  bitcoin.mine();
  await until(() => signers[0].signer.status().vault.held === "90000000");
});

it("a node keeps its committed blocks across a takeover and a restart, and one with a void block says so", async () => {
  const { bitcoin, rollup, signers } = await start();
  for (const { stop } of signers) await stop();
  const open = async ({ node, chain, records }: TestRollup) => {
    const blocks = new SealedChain({ chain, records });
    blocks.checker = await resumeChecker({ bitcoin, node, records, testCoins: 0n }, new AbortController().signal);
    return blocks;
  };
  const addHead = (blocks: SealedChain, { chain, records }: TestRollup) => {
    const { key, keyHistory } = sealingOf({ records, key: KEY });
    const seal = sealBlock(chain.headHash, ROLLUP.chainId, key, keyHistory);
    blocks.add(chain.head.number, { block: encodeBlock(chain.reader.block(chain.headHash)), seal });
  };
  await using kept = await openRollup(false, WITH_RULES.genesis);
  await using ahead = await openRollup(false, WITH_RULES.genesis);
  const both = [await open(kept), await open(ahead)];
  for (const blocks of both) addHead(blocks, rollup);
  for (const { checker } of both) await checker.update();
  rollup.mine();
  addHead(both[1], rollup);
  const next = await takeOver(bitcoin);
  next.mine();
  expect(() => addHead(both[0], next)).toThrow("has not seen on Bitcoin");
  for (const { checker } of both) await checker.update();
  addHead(both[0], next);
  expect(() => addHead(both[1], next)).toThrow(ConflictingChainError);
  expect(missedTakeover(ahead.records, SEQUENCER)).toContain("with an empty folder");

  const restarted = await open(kept);
  for (const each of [rollup, next]) each.mine();
  expect(() => addHead(restarted, rollup)).toThrow("the sequencers are");
  addHead(restarted, next);
  expect([toHex(kept.chain.headHash), missedTakeover(kept.records, SEQUENCER)]).toEqual([
    toHex(next.chain.headHash),
    undefined,
  ]);
});

it("signers sign no takeover of a rollup that has not switched the rule on", async () => {
  const { bitcoin, signers } = await start(NETWORK as never);
  await expect(requestTakeover(bitcoin, signers, NEW_KEY)).rejects.toThrow("has not switched on the rule");
});

it("a node believes no seal that merely claims a takeover, and after a true one no longer the old key", async () => {
  await using rollup = await openRollup(false);
  const node = { ...rollup, sealer: SEQUENCER };
  const keyHistory = withTakeover(undefined, takeoverBy(VAULT, NEW_KEY), 5n);
  const [byNew, byOld] = [
    sealBlock(ANY_KEY, ROLLUP.chainId, NEW_KEY, keyHistory),
    sealBlock(ANY_KEY, ROLLUP.chainId, KEY),
  ];
  expect(() => requireSealer(node, 5n, ANY_KEY, byNew)).toThrow("has not seen on Bitcoin");
  rememberKeyHistory(node.records, requireSealer({ ...node, successor: addressOfKey(NEW_KEY) }, 5n, ANY_KEY, byNew));
  expect(() => requireSealer(node, 6n, ANY_KEY, byNew)).not.toThrow();
  expect(() => requireSealer(node, 6n, ANY_KEY, byOld)).toThrow("the sequencers are");
});
