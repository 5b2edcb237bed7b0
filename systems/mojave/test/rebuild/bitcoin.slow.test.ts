/** Readers of Bitcoin, while it changes or has commitments that are wrong. */

import { randomBytes } from "node:crypto";
import { silentLogger as logger } from "@coracle/pod";
import { RawTx } from "@scure/btc-signer";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { BitcoinFollower } from "../../src/node/from-bitcoin.ts";
import { rebuild } from "../../src/rebuild/backup.ts";
import { activationPieces } from "../../src/records/activation.ts";
import { encodeMint, origins } from "../../src/records/mints.ts";
import { recordNames } from "../../src/records/names.ts";
import { policyIn } from "../../src/records/policy.ts";
import { orderReplacement } from "../../src/settlement/authority.ts";
import { finalityOf, markFinality } from "../../src/settlement/finality.ts";
import { readCommitments } from "../../src/settlement/reader.ts";
import { settlementStatus } from "../../src/settlement/status.ts";
import type { FakeBitcoin } from "../support/bitcoin.ts";
import { startNode } from "../support/nodes.ts";
import { KEY, NETWORK, openRollup, ROLLUP, SEQUENCER, type TestRollup } from "../support/rollup.ts";
import { funded, settle } from "../support/settlement.ts";
import { tempDir } from "../support/temporary.ts";

const SOON = { timeout: 20_000, interval: 5 };

/** Adds blocks, and sends their commitment. It is not mined yet. */
async function send(rollup: TestRollup, bitcoin: FakeBitcoin, blocks = { count: 2, seconds: 1 }): Promise<void> {
  rollup.mine(blocks);
  rollup.prove();
  expect(await settle(rollup, bitcoin)).toBeUndefined();
}

async function commit(...args: Parameters<typeof send>): Promise<void> {
  await send(...args);
  args[1].mine();
}

async function follow(bitcoin: FakeBitcoin) {
  const options = { bitcoin, confirmations: 1, pollMs: 5, sealer: SEQUENCER, logger };
  const fromBitcoin = (node, records) => new BitcoinFollower({ ...options, node, records });
  const follower = await startNode({ dir: tempDir(onTestFinished), network: NETWORK, bootnodes: [], fromBitcoin });
  const { chain } = follower.node;
  // As on the thread of JSON-RPC, which reads the files again only after an event.
  let tags = finalityOf(chain);
  onTestFinished(
    follower.service.subscribe(({ type }) => {
      if (type === "head") tags = finalityOf(chain);
    }),
  );
  return () => ({ head: chain.head.number, ...tags, lag: follower.lag });
}

const at = (head: bigint, settled: bigint, lag?: string) => ({
  head,
  safe: settled,
  finalized: settled,
  lag: lag && expect.stringContaining(lag),
});

describe("a node that syncs from Bitcoin marks no block as safe or finalized", () => {
  it("if executing its committed range of blocks gives another hash", async () => {
    await using rollup = await openRollup();
    const bitcoin = funded();
    await commit(rollup, bitcoin);
    rollup.node.mine({ coinbase: new Uint8Array(20), timestamp: 3n });
    await commit(rollup, bitcoin);
    await expect.poll(await follow(bitcoin), SOON).toEqual(at(4n, 2n, "does not lead to the hash"));
  });

  it("if a Bitcoin reorg has removed its commitment", async () => {
    await using rollup = await openRollup();
    const bitcoin = funded();
    await commit(rollup, bitcoin);
    const status = await follow(bitcoin);
    await expect.poll(status, SOON).toEqual(at(2n, 2n));
    bitcoin.reorganise(1, [], 0);
    await expect.poll(status, SOON).toEqual(at(2n, 0n, "no commitment"));
    bitcoin.mine();
    await expect.poll(status, SOON).toEqual(at(2n, 2n));
  });

  it("if its commitment was replaced after an old backup was restored", async () => {
    await using rollup = await openRollup();
    await using restored = await openRollup(false);
    const bitcoin = funded();
    await commit(rollup, bitcoin);
    await rebuild({ bitcoin, network: NETWORK, key: KEY }, restored.node, restored.records);
    await commit(rollup, bitcoin);
    const status = await follow(bitcoin);
    await expect.poll(status, SOON).toEqual(at(4n, 4n));
    restored.records.write([orderReplacement(Date.now())]);
    await commit(restored, bitcoin, { count: 2, seconds: 7 });
    await expect.poll(status, SOON).toEqual(at(4n, 2n, "Empty this node's folder"));
  });

  it("if it has no commitment on Bitcoin, even if the node's disk marks it as final", async () => {
    await using rollup = await openRollup();
    rollup.mine();
    markFinality(rollup.chain, { safe: 1n, finalized: 1n });
    const options = { ...rollup, bitcoin: funded(), confirmations: 1, sealer: SEQUENCER, logger };
    await new BitcoinFollower(options).run(AbortSignal.abort());
    expect(finalityOf(rollup.chain)).toEqual({ safe: 0n, finalized: 0n });
  });
});

it("neither a node nor a rebuild accepts a committed block that mints coins without a deposit", async () => {
  await using rollup = await openRollup();
  await using rebuilt = await openRollup(false);
  const bitcoin = funded();
  const chain = `regtest ${await bitcoin.hashAt(0)}`;
  const activation = activationPieces({ chain, start: 1, script: "0x51", from: 1, confirmations: 1, withdrawal: 0 });
  for (const [number, to] of activation.entries())
    rollup.records.write([
      [recordNames.mint(BigInt(number)), encodeMint({ origin: origins.activation, to, gwei: 0n, source: "" })],
    ]);
  await commit(rollup, bitcoin);
  rollup.mint(origins.bitcoin, "ab".repeat(32));
  await commit(rollup, bitcoin);
  const refusal = "Block 3 is refused: the rollup has 100 satoshis more than Bitcoin backs";
  await expect.poll(await follow(bitcoin), SOON).toEqual(at(2n, 2n, refusal));
  await expect(rebuild({ bitcoin, network: NETWORK, key: KEY }, rebuilt.node, rebuilt.records)).rejects.toThrow(
    refusal,
  );
});

it("a rebuild from Bitcoin without a backup does not switch on validation against Bitcoin", async () => {
  await using lost = await openRollup();
  await using rollup = await openRollup(false);
  const bitcoin = funded();
  await commit(lost, bitcoin);
  await rebuild({ bitcoin, network: NETWORK, key: KEY }, rollup.node, rollup.records);
  expect(policyIn(rollup.records)).toMatchObject({ checksFrom: 0, dataFrom: 1 });
});

it("a rebuild includes a commitment that is mined while it runs", async () => {
  await using lost = await openRollup();
  await using rollup = await openRollup(false);
  const bitcoin = funded();
  await commit(lost, bitcoin);
  await send(lost, bitcoin);
  const log = (text: string) => text.startsWith("blocks 1 to 2 ") && bitcoin.mine();
  await rebuild({ bitcoin, network: NETWORK, key: KEY, log }, rollup.node, rollup.records);
  expect(rollup.chain.headHash).toEqual(lost.chain.headHash);
  expect(settlementStatus(rollup.records).committed).toBe(2);
});

it("readers of commitments that are given the id of the first reveal transaction ignore an earlier copy of it", async () => {
  await using rollup = await openRollup();
  const bitcoin = funded();
  // The simulated chain runs no scripts, like Bitcoin for an output of an unknown witness version.
  const txid = Buffer.from(bitcoin.pay([{ satoshis: 10n ** 8n, script: randomBytes(34) }]), "hex");
  const sending = vi.spyOn(bitcoin, "send");
  await send(rollup, bitcoin);
  const firstReveal = bitcoin.waiting.at(-1);
  const pair = sending.mock.calls.map(([raw]) => raw);
  const reveal = RawTx.decode(pair.at(-1));
  bitcoin.forget();
  for (const raw of [RawTx.encode({ ...reveal, inputs: [{ ...reveal.inputs[0], txid }] }), ...pair])
    expect(await bitcoin.send(raw)).toBeUndefined();
  bitcoin.mine();
  await commit(rollup, bitcoin);
  expect(await readCommitments(bitcoin, ROLLUP), "the copy hides the second commitment").toHaveLength(1);
  await using rebuilt = await openRollup(false);
  await rebuild({ bitcoin, network: NETWORK, key: KEY, firstReveal }, rebuilt.node, rebuilt.records);
  expect(rebuilt.chain.headHash).toEqual(rollup.chain.headHash);
});
