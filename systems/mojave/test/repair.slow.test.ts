import { existsSync } from "node:fs";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { EvmError, fromHex } from "@coracle/evm";
import { freePort } from "@coracle/testing";
import { expect, it, vi } from "vitest";
import { readNetwork } from "../src/network/network.ts";
import { SEALER } from "../src/node/sealers.ts";
import { readBackup } from "../src/operator/client.ts";
import { pay } from "../src/operator/pay.ts";
import { serveOperator } from "../src/operator/serve.ts";
import { recordNames } from "../src/records/names.ts";
import { watchLog } from "../src/sequencer/watch-log.ts";
import { flip } from "./support/flip.ts";
import { GuardedNode, isIntact } from "./support/guarded-node.ts";
import { TestSequencers } from "./support/sequencers.ts";

const WALLET = `0x${"19".repeat(20)}`;
const WEI = 1_234_567n * 10n ** 12n;
const SOON = { timeout: 20_000 };

const flipBalance = (dir: string) => flip(join(dir, "chain/state/data.mdb"), Buffer.from(WEI.toString(16), "hex"));
const balanceAt = (member) => member?.node.chain.state.account(fromHex(WALLET))?.balance;

async function withPayment(sequencers: TestSequencers, ids = ["a", "b"]) {
  for (const id of ids) await sequencers.start(id);
  const leader = await sequencers.settled();
  await vi.waitUntil(() => leader.node.chain.head.number > 0n, SOON);
  await pay(leader, WALLET, "1.234567");
  await leader.node.chain.flush();
  return leader;
}

it("a leader whose balance flips while it runs makes no backup, hands over, and copies from the intact sequencer", async () => {
  await using sequencers = await TestSequencers.create();
  const leader = await withPayment(sequencers);
  const dir = sequencers.dirOf(leader.id);
  const operator = await serveOperator(dir, { sequencer: leader });
  flipBalance(dir);
  await expect(buffer(readBackup(dir)).finally(operator.stop)).rejects.toThrow("state/data.mdb is damaged");
  await expect.poll(() => sequencers.members.map(({ guard }) => guard.quarantine.repairs), SOON).toEqual([0, 1]);
  const next = await sequencers.settled();
  expect(next.id).not.toBe(leader.id);
  await pay(next, WALLET, "1");
  await expect.poll(() => sequencers.members.map(balanceAt)).toEqual([WEI + 10n ** 18n, WEI + 10n ** 18n]);
});

it("two sequencers whose records differ with valid checksums are reported, and neither is overwritten", async () => {
  await using sequencers = await TestSequencers.create();
  const leader = await withPayment(sequencers);
  expect(await isIntact(leader.guard)).toBe(true);
  leader.records.write([[recordNames.testCoins, Uint8Array.of(1)]]);
  expect(await isIntact(leader.guard)).toBe(false);
  expect(leader.guard.problem()?.state).toBe("diverged");
  await pay(leader, WALLET, "1");
  expect(sequencers.members.map(({ guard }) => guard.quarantine.phase)).toEqual([undefined, undefined]);
});

it("a damaged node moves nothing while it has no source, and keeps its archive and its sequencers' account", async () => {
  const port = await freePort();
  await using sequencers = await TestSequencers.create({ feedPorts: { a: port } });
  const leader = await withPayment(sequencers, ["a"]);
  const dir = sequencers.dirOf("node");
  const options = { dir, network: await readNetwork(), bootnodes: [{ host: "127.0.0.1", port }], isArchive: true };
  await using guarded = new GuardedNode(options);
  guarded.start();
  await vi.waitUntil(() => existsSync(join(dir, "profile.json")) && balanceAt(guarded.node) === WEI, SOON);
  const sealer = guarded.node.stores.records.get(SEALER);
  await Promise.all([guarded.stop(), leader.stop()]);

  flipBalance(dir);
  options.isArchive = undefined;
  guarded.start();
  await vi.waitUntil(() => guarded.guard.problem()?.state === "damaged", SOON);
  await guarded.stop();
  expect(existsSync(join(dir, "quarantine"))).toBe(false);

  await using impostors = await TestSequencers.create({ feedPorts: { a: port } });
  const impostor = await withPayment(impostors, ["a"]);
  guarded.start();
  const node = await vi.waitUntil(() => guarded.node, SOON);
  expect(node.stores.records.get(SEALER)).toEqual(sealer);
  await Promise.all([guarded.stop(), impostor.stop()]);
  await sequencers.start("a");
  guarded.start();
  await vi.waitUntil(() => guarded.guard.quarantine.repairs === 1, SOON);
  expect(balanceAt(guarded.node)).toBe(WEI);
  expect(guarded.node.node.chain.stateHistory.limit).toBe(Number.POSITIVE_INFINITY);
}, 60_000);

it.each([
  ["closes its interfaces if an entry can't be applied", new TypeError("a fault"), false],
  ["restarts if its disk takes no writes", new EvmError("disk", "no space left"), true],
])("a sequencer %s", async (_, error, isRestarted) => {
  await using sequencers = await TestSequencers.create();
  const { node, log, guard } = await withPayment(sequencers, ["a"]);
  node.chain.add = () => {
    throw error;
  };
  await vi.waitUntil(() => log.refusal()?.code === "failed", SOON);
  const closed = new AbortController();
  const watching = watchLog({ log, guard }, { stop: async () => closed.abort() }, () => undefined, closed.signal);
  await (isRestarted ? expect(watching).rejects.toThrow(error.message) : expect(watching).resolves.toBeUndefined());
});

it("a sequencer whose problem has passed does not stay without interfaces", async ({ signal }) => {
  await using sequencers = await TestSequencers.create();
  const sequencer = await sequencers.start("a");
  const problem = vi.spyOn(sequencer.guard, "problem").mockReturnValue({ state: "damaged", file: "log", problem: "" });
  const watching = watchLog(sequencer, { stop: async () => problem.mockRestore() }, () => undefined, signal);
  await expect(watching).rejects.toThrow("to open its interfaces again");
});
