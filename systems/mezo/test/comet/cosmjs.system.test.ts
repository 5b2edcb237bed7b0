/** Uses an unmodified CosmJS with the RPC. */
import { createHash } from "node:crypto";
import { Comet38Client, connectComet } from "@cosmjs/tendermint-rpc";
import { afterAll, beforeAll, describe, expect, it, vi } from "vitest";
import { genesis, startChain, transfer, validatorKey } from "./chain.ts";

const sha256 = (data) => new Uint8Array(createHash("sha256").update(data).digest());
const toHex = (bytes) => Buffer.from(bytes).toString("hex");

let chain: Awaited<ReturnType<typeof startChain>>;
let client: Comet38Client;
beforeAll(async () => {
  chain = await startChain();
  await vi.waitUntil(() => chain.bft.status().height > 2, { timeout: 30_000 });
  client = (await connectComet(chain.url)) as Comet38Client;
});
afterAll(async () => {
  expect(chain.failures).toEqual([]);
  await chain.stop();
});

describe("a client that detects the server's version", () => {
  it("identifies the node as CometBFT 0.38", () => {
    expect(client).toBeInstanceOf(Comet38Client);
  });

  it("reads the status, the genesis and the validators", async () => {
    const { nodeInfo, syncInfo, validatorInfo } = await client.status();
    expect(nodeInfo).toMatchObject({ network: "mezo_31611-1", moniker: "alone" });
    expect(syncInfo.catchingUp).toBe(false);
    expect(syncInfo.latestBlockHeight).toBeGreaterThan(2);
    expect(validatorInfo).toMatchObject({ votingPower: 1n, pubkey: { algorithm: "ed25519" } });
    expect(validatorInfo.pubkey.data).toEqual(validatorKey.publicKey);
    expect(validatorInfo.address).toEqual(sha256(validatorKey.publicKey).slice(0, 20));
    const document = await client.genesis();
    expect(document).toMatchObject({ chainId: "mezo_31611-1", consensusParams: { block: { maxGas: 10_000_000 } } });
    expect(document.appState).toEqual(genesis.app_state);
    expect((await client.validatorsAll()).validators).toEqual([
      { ...validatorInfo, proposerPriority: expect.toBeOneOf([undefined, 0]) },
    ]);
    expect(await client.health()).toBeNull();
  });

  it("reads blocks that link to their parents by hash", async () => {
    const [first, second] = [await client.block(1), await client.block(2)];
    expect(first.block.lastCommit).toBeNull();
    expect(second.block.header.lastBlockId).toEqual(first.blockId);
    expect(second.block.lastCommit.signatures).toHaveLength(1);
    expect(second.block.lastCommit.signatures[0].validatorAddress).toEqual(second.block.header.proposerAddress);
    const { commit, canonical } = await client.commit(1);
    expect([commit, canonical]).toEqual([second.block.lastCommit, true]);
    const { blockMetas, lastHeight } = await client.blockchain(1, 2);
    expect(lastHeight).toBeGreaterThan(2);
    expect(blockMetas.map(({ blockId }) => blockId)).toEqual([second.blockId, first.blockId]);
    const { blocks, totalCount } = await client.blockSearchAll({ query: "block.height<=2", per_page: 1 });
    expect([blocks, totalCount]).toEqual([[first, second], 2]);
    // The hash of the state after a block is in the next block's header.
    const { lastBlockHeight, lastBlockAppHash } = await client.abciInfo();
    await expect
      .poll(async () => (await client.block(lastBlockHeight + 1).catch(() => undefined))?.block.header.appHash)
      .toEqual(lastBlockAppHash);
  });

  it("gets the version by ABCI query, and is referred to Ethereum's JSON-RPC for state", async () => {
    const answer = await client.abciQuery({ path: "/app/version", data: new Uint8Array() });
    expect(Buffer.from(answer.value).toString()).toBe("1.2.3");
    const refused = await client.abciQuery({ path: "/store/bank/key", data: new Uint8Array() });
    expect(refused).toMatchObject({ code: 6, log: expect.stringContaining("Ethereum's JSON-RPC") });
  });
});

it("a transaction sent with CosmJS gets into a block, can be found there, and reaches a subscriber", async () => {
  const streaming = await Comet38Client.connect(chain.url.replace("http", "ws"));
  const seen = { blocks: [], headers: [], transactions: [] };
  const subscriptions = [
    streaming.subscribeNewBlock().subscribe({ next: (event) => seen.blocks.push(event) }),
    streaming.subscribeTx("tx.height > 0").subscribe({ next: (event) => seen.transactions.push(event) }),
  ];
  await expect.poll(() => seen.blocks.length).toBeGreaterThan(0);
  const tx = transfer(0);
  const { height, hash, checkTx, txResult } = await streaming.broadcastTxCommit({ tx });
  expect(hash).toEqual(sha256(tx));
  expect([checkTx.code, txResult.code, txResult.gasUsed]).toEqual([0, 0, 21_000n]);
  await expect.poll(() => seen.transactions).toMatchObject([{ hash, height }]);
  expect(seen.blocks.map(({ header }) => header.height)).toContain(height);

  const found = await client.tx({ hash });
  expect(found).toMatchObject({ height, index: 0, tx, hash });
  const failed = found.result.events.find(({ type }) => type === "ethereum_tx").attributes;
  const ethereumHash = failed.find(({ key }) => key === "ethereumTxHash").value;
  expect(await client.tx({ hash: Buffer.from(ethereumHash.slice(2), "hex") })).toEqual(found);
  for (const query of [
    `tx.height=${height}`,
    `tx.hash='${toHex(hash)}'`,
    `ethereum_tx.ethereumTxHash='${ethereumHash}' AND tx.height<=${height}`,
    "ethereum_tx.amount>=10000000000000000",
  ])
    expect((await client.txSearchAll({ query })).txs).toEqual([found]);
  const other = `tx.hash='${toHex(hash)}' AND ethereum_tx.ethereumTxHash='0x${"ab".repeat(32)}'`;
  for (const query of ["ethereum_tx.amount>10000000000000000", other])
    expect((await client.txSearch({ query })).totalCount).toBe(0);
  expect((await client.blockResults(height)).results).toEqual([found.result]);

  const refused = await client.broadcastTxSync({ tx });
  expect(refused).toMatchObject({ code: 1, log: expect.stringContaining("nonce too low"), hash });
  const waiting = transfer(5);
  expect(await client.broadcastTxAsync({ tx: waiting })).toMatchObject({ code: 0, hash: sha256(waiting) });
  expect(await client.numUnconfirmedTxs()).toEqual({ total: 1, totalBytes: waiting.length });
  for (const subscription of subscriptions) subscription.unsubscribe();
  streaming.disconnect();
});
