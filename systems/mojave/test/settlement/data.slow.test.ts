/** Large commitments on a real Bitcoin node, which checks signatures and policy. */
import { randomBytes } from "node:crypto";
import { afterAll, expect, it } from "vitest";
import { rebuild } from "../../src/rebuild/backup.ts";
import { derive } from "../../src/rebuild/derive.ts";
import { readCommitments } from "../../src/settlement/reader.ts";
import { NOBODY, startBitcoin } from "../support/bitcoin-node.ts";
import { KEY, NETWORK, openRollup, ROLLUP, type TestRollup, WALLET } from "../support/rollup.ts";
import { settle } from "../support/settlement.ts";
import { refusalsOf } from "../support/standard.ts";

const node = await startBitcoin();
const { bitcoin } = node;
afterAll(() => node.stop());

/** One round of a new leader. Resolves with the transactions that then wait. */
async function sendCommitments(rollup: TestRollup): Promise<readonly string[]> {
  expect(await settle(rollup, bitcoin)).toBeUndefined();
  const ids = await node.ask("getrawmempool");
  const raw = await Promise.all(ids.map(async (id) => Buffer.from(await node.ask("getrawtransaction", id), "hex")));
  expect(refusalsOf(raw)).toEqual([]);
  return ids;
}

it("large commitments use standard transactions up to the mempool's chain limit, and continue if a reveal's script is lost", async () => {
  await node.mine(1, WALLET.address);
  await node.mine(100);
  await using lost = await openRollup();
  for (let count = 0; count < 4; count++) lost.send(randomBytes(119_000));
  lost.mine();
  lost.prove();
  expect(await sendCommitments(lost)).toHaveLength(8);
  await node.mine();
  expect(await readCommitments(bitcoin, ROLLUP), "one part of five is missing").toEqual([]);
  expect(await sendCommitments(lost)).toHaveLength(2);
  await node.mine();

  // Only the next commit reaches Bitcoin before all disks are lost.
  const committed = lost.chain.headHash;
  lost.mine();
  lost.prove();
  const sent: Uint8Array[] = [];
  const unheard = { ...bitcoin, send: async (raw) => void sent.push(raw) };
  await settle(lost, unheard);
  await node.ask("generateblock", `addr(${NOBODY})`, [Buffer.from(sent[0]).toString("hex")]);

  await using rebuilt = await openRollup(false);
  await rebuild({ bitcoin, network: NETWORK, key: KEY }, rebuilt.node, rebuilt.records);
  expect(rebuilt.chain.headHash).toEqual(committed);
  rebuilt.mine({ epoch: 2 });
  rebuilt.prove();
  expect(await sendCommitments(rebuilt)).toHaveLength(2);
  await node.mine();
  await using follower = await openRollup(false);
  await derive({ bitcoin, node: follower.node }, await readCommitments(bitcoin, ROLLUP));
  expect(follower.chain.headHash).toEqual(rebuilt.chain.headHash);
}, 120_000);
