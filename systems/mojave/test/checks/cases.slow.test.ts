/** What the simulation does not reach: the beginning of the checks, their rare cases, and a sequencer's tricks with fees. */
import { addressOfKey, fromHex, keccak256, toHex } from "@coracle/evm";
import { Random } from "@coracle/sim";
import { expect, it, onTestFinished } from "vitest";
import { parseOutpoint } from "../../src/bitcoin/block.ts";
import { adoptMints } from "../../src/bridge/blocks/rebuilt-mints.ts";
import { tagFields, VAULT_MOVE } from "../../src/bridge/withdrawals/payout-tag.ts";
import { Checker } from "../../src/checks/checker.ts";
import { ConflictingChainError } from "../../src/errors.ts";
import { firstForced } from "../../src/forced/queue.ts";
import { epochData } from "../../src/leader/epoch.ts";
import { activationIn } from "../../src/records/activation.ts";
import { mintIn, nextMintNumber, origins } from "../../src/records/mints.ts";
import { DEFAULT_POLICY, policyChange } from "../../src/records/policy.ts";
import { encode, Network } from "../bridge/sim/bitcoin.ts";
import { signedBy } from "../support/payments.ts";
import { openRollup, USER_KEY } from "../support/rollup.ts";
import { Reader } from "./sim/readers.ts";
import { CONFIRMATIONS, force, named, OWN, Sequencer, scriptOf, sealed } from "./sim/sequencer.ts";

const USER = addressOfKey(USER_KEY);

async function opened(isNew: boolean) {
  const rollup = await openRollup(isNew);
  onTestFinished(() => rollup[Symbol.asyncDispose]());
  return rollup;
}

async function fixture(checksFrom = 1) {
  const network = new Network(new Random(1));
  const sequencer = new Sequencer(await opened(true), network);
  sequencer.rollup.records.write([policyChange({ ...DEFAULT_POLICY, checksFrom })]);
  const confirm = (count = CONFIRMATIONS) => Array.from({ length: count }, () => network.mine());
  const step = async () => {
    confirm();
    await sequencer.work();
    return sequencer.mine();
  };
  await step();
  return {
    ...{ network, sequencer, confirm, step },
    reader: async (settings = {}) => new Reader(await opened(false), network).start(settings),
    deposit: (amount: bigint, script = OWN) => network.pay([{ amount, script }, named(USER)]),
    /** A block with a mint that the bridge has not made. */
    crediting: (satoshis: bigint) => {
      const index = nextMintNumber(sequencer.rollup.records);
      return { withdrawals: [{ index, validatorIndex: origins.bitcoin, address: USER, amount: satoshis * 10n }] };
    },
  };
}

const transfer = (maxFeePerGas: bigint) => signedBy(USER_KEY, { to: USER, maxFeePerGas });

it("a running rollup enables validation against Bitcoin, and earlier deposits can't be credited again", async () => {
  const { sequencer, step, deposit, reader, crediting } = await fixture(4);
  deposit(50_000n);
  await step();
  await step();
  const node = await reader();
  expect(await node.follow(sequencer.blocks)).toBeUndefined();
  expect(node.checker.status).toMatchObject({ state: "off", uncheckedSatoshis: 50_000 });
  expect(sequencer.blocks.map(({ header }) => toHex(header.extraData))).toEqual(["0x01", "0x01", "0x01"]);

  deposit(60_000n);
  await step();
  await step();
  expect(await node.follow(sequencer.blocks)).toBeUndefined();
  expect(sequencer.blocks[4].withdrawals).toMatchObject([{ amount: 600_000n }]);
  expect(node.checker.status).toMatchObject({ state: "checked", uncheckedSatoshis: 50_000, depositScript: toHex(OWN) });
  const again = sequencer.build(crediting(50_000n)).block;
  expect((await node.follow([...sequencer.blocks, again]))?.message).toContain("50000 satoshis for");

  const strict = await reader({ isRequired: true });
  expect((await strict.follow(sequencer.blocks))?.message).toContain("the checks are not on");
  expect(strict.height).toBe(1);
});

it("after the bridge's coins move to a new script, nodes accept only deposits to that script", async () => {
  const { network, sequencer, step, confirm, deposit, reader, crediting } = await fixture();
  const next = fromHex(`0x5120${"cc".repeat(32)}`);
  const { txid, index } = parseOutpoint(`${deposit(50_000n).id}:0`);
  await step();
  const { lockTime, sequence } = tagFields({ first: VAULT_MOVE, detail: 0 });
  const inputs = [{ txid: Buffer.from(txid, "hex"), index, sequence }];
  expect(network.send(encode({ inputs, outputs: [{ amount: 49_000n, script: next }], lockTime }))).toBeUndefined();
  deposit(11_000n);
  deposit(12_000n, next);
  confirm();
  const node = await reader();
  const after = (satoshis: bigint) => node.follow([...sequencer.blocks, sequencer.build(crediting(satoshis)).block]);
  expect((await after(11_000n))?.code).toBe("invalid");
  expect(await after(12_000n)).toBeUndefined();
  expect(node.checker.status.depositScript).toBe(toHex(next));
});

it("a payment from the bridge's former address does not count as paying a withdrawal", async () => {
  const { network, step, confirm, deposit, reader, sequencer } = await fixture();
  const [moved, left, home] = [deposit(50_000n), deposit(40_000n), fromHex(`0x0014${"11".repeat(20)}`)];
  await step();
  const spend = ({ id }, first: bigint, script: Uint8Array) => {
    const { lockTime, sequence } = tagFields({ first, detail: 0 });
    const inputs = [{ txid: Buffer.from(id, "hex"), index: 0, sequence }];
    expect(network.send(encode({ inputs, outputs: [{ amount: 39_000n, script }], lockTime }))).toBeUndefined();
    confirm();
  };
  spend(moved, VAULT_MOVE, fromHex(`0x5120${"cc".repeat(32)}`));
  spend(left, 0n, home);
  const node = await reader();
  expect(await node.follow(sequencer.blocks)).toBeUndefined();
  expect([...node.rollup.records.list(`check/payment/${toHex(home)}`)]).toEqual([]);
});

it("after a rebuild, validation against Bitcoin starts after the deposits that were already minted", async () => {
  const { network, sequencer, step, deposit, reader, crediting } = await fixture(0);
  deposit(50_000n);
  await step();
  const rebuilt = new Sequencer(await opened(true), network);
  const { chain, records } = rebuilt.rollup;
  for (const block of sequencer.blocks) chain.import(block);
  records.write(adoptMints(records, [{ ...mintIn(sequencer.rollup.records, 0n), number: 0n }]));
  await rebuilt.work();
  await rebuilt.work();
  const blocks = [...sequencer.blocks, rebuilt.mine()];
  const node = await reader();
  expect(await node.follow(blocks)).toBeUndefined();
  const again = rebuilt.build(crediting(50_000n)).block;
  expect((await node.follow([...blocks, again]))?.message).toContain("50000 satoshis for");
});

it("a node syncs while it indexes a long chain without validation against Bitcoin, unless it requires that", async () => {
  const { sequencer, deposit, step, reader, crediting } = await fixture(0);
  deposit(50_000n);
  await step();
  sequencer.rollup.mine({ count: 600 });
  const { node, records } = sequencer.rollup;
  const { bitcoin } = (await reader()).node;
  const strict = new Checker({ node, records, bitcoin, scriptOf, isRequired: true });
  await strict.resume(() => expect.unreachable());
  await strict.forget();
  const checker = new Checker({ node, records, bitcoin, scriptOf });
  await checker.resume(() => sequencer.mine(crediting(7n)));
  expect(checker.status).toMatchObject({ state: "off", uncheckedSatoshis: 50_007 });
});

it("a node that is given a Bitcoin node later detects an earlier unbacked mint, and reports what it did not check", async () => {
  const { network, sequencer, step, reader, crediting } = await fixture();
  force(network, transfer(10n ** 10n));
  await step();
  sequencer.mine(crediting(5n));
  const node = await reader();
  for (const block of sequencer.blocks) node.rollup.chain.import(block);
  await node.start();
  expect(node.checker.status.state).not.toBe("checked");
  await node.checker.update();
  expect(node.checker.status).toMatchObject({ state: "refused", claimsTrustedTo: 2 });
  expect((await node.follow([...sequencer.blocks, sequencer.mine()]))?.code).toBe("invalid");
});

it("a node waits while its Bitcoin node is on another chain", async () => {
  const { sequencer, step, deposit } = await fixture();
  deposit(50_000n);
  await step();
  const other = new Network(new Random(2));
  const node = await new Reader(await opened(false), other).start();
  const held = await node.follow(sequencer.blocks);
  expect([held?.code, node.height, node.checker.status.state]).toEqual(["missing", 1, "waiting"]);
  expect(held?.message).toContain(activationIn(sequencer.rollup.records)?.chain);
});

it("a high base fee postpones a forced transaction (one posted on Bitcoin), but does not let the sequencers drop it", async () => {
  const { network, sequencer, step, reader } = await fixture();
  const raw = transfer(10n ** 8n);
  force(network, raw);
  await step();
  const { node, chain, records } = sequencer.rollup;
  expect(node.poolHead.baseFee).toBeGreaterThan(10n ** 8n);
  const follower = await reader();
  const dropping = sequencer.build({
    extraData: epochData(1, { height: 0, forcedId: firstForced(records)?.forcedId }),
  });
  expect((await follower.follow([...sequencer.blocks, dropping.block]))?.message).toContain("drops the forced");
  // The same nonce, from the pool. It must not get in first.
  sequencer.rollup.send();
  while (firstForced(records)) sequencer.mine();
  expect(chain.reader.position(keccak256(raw))).toBeDefined();
  expect(await follower.follow(sequencer.blocks)).toBeUndefined();
});

it("a new node accepts blocks that predate an overdue forced transaction, but no later backdated ones", async () => {
  const { network, sequencer, step, confirm, reader } = await fixture();
  const backdate = () => sequencer.mine({ timestamp: sequencer.rollup.chain.head.timestamp + 1n });
  await step();
  await step();
  confirm();
  force(network, transfer(10n ** 10n));
  confirm(40);
  backdate();
  const node = await reader();
  await node.follow(sequencer.blocks);
  backdate();
  expect((await node.follow(sequencer.blocks))?.message).toContain("Block 4 is refused: the chain leaves out");
});

it("a node that was shown a branch with a forced transaction refuses another branch that omits it", async () => {
  const { network, sequencer, step, confirm, reader } = await fixture();
  force(network, transfer(10n ** 10n));
  confirm(40);
  const node = await reader();
  sequencer.mine({});
  const censoring = sequencer.build({}).block;
  await step();
  const held = await node.follow(sequencer.blocks.slice(0, 2));
  await node.blocks.investigate(held, async (from) => sequencer.blocks.slice(Number(from) - 1).map(sealed));
  node.blocks.add(2n, sealed(sequencer.blocks[1]));
  expect(() => node.blocks.add(3n, sealed(censoring))).toThrow(ConflictingChainError);
});
