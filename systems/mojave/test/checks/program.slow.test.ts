/** The programs, with a real Bitcoin node: a user forces a transaction, and a node refuses sequencers that censor or mint. */
import { execFile } from "node:child_process";
import { once } from "node:events";
import { promisify } from "node:util";
import { fromHex, keccak256, randomAccounts, toHex } from "@coracle/evm";
import { freePort, ownProgram } from "@coracle/testing";
import { expect, it, onTestFinished } from "vitest";
import { bitcoinKey, taprootOf } from "../../src/bitcoin/keys.ts";
import { createBridge } from "../../src/bridge/task.ts";
import { createForcedTask } from "../../src/forced/task.ts";
import type { Term } from "../../src/leader/task.ts";
import { readNetwork } from "../../src/network/network.ts";
import { encodeMint, origins, unusedMintNumber } from "../../src/records/mints.ts";
import { recordNames } from "../../src/records/names.ts";
import { startBitcoin } from "../support/bitcoin-node.ts";
import { startFeed } from "../support/nodes.ts";
import { signedBy } from "../support/payments.ts";
import { startProgram } from "../support/programs.ts";
import { KEY } from "../support/rollup.ts";
import { TestSequencers } from "../support/sequencers.ts";
import { refusalsOf } from "../support/standard.ts";
import { tempDir } from "../support/temporary.ts";

const SOON = { timeout: 60_000, interval: 100 };
const PROGRAM = ownProgram("systems/mojave/bin/mojave-node.js");

it("a node follows the sequencers only while they include forced transactions and mint no unbacked coins", {
  timeout: 240_000,
}, async () => {
  const node = await startBitcoin();
  onTestFinished(() => node.stop());
  await node.createWallet();

  // A censor reads Bitcoin as if it had ended here.
  let frozen: Awaited<ReturnType<typeof node.bitcoin.tip>> | undefined;
  const censored = { ...node.bitcoin, tip: async () => frozen ?? node.bitcoin.tip(), until: () => censored };
  let record: Term["record"];
  const tasks = () => [
    createBridge({ bitcoin: node.bitcoin, confirmations: 2, everyMs: 100, startHeight: 100 }),
    createForcedTask(censored, 100),
    {
      name: "a thief",
      isVital: false,
      run: async (term) => {
        ({ record } = term);
        await once(term.signal, "abort");
      },
    },
  ];
  await using group = await TestSequencers.create({
    key: KEY,
    network: await readNetwork("chain:4242"),
    tasks,
    blockMs: 200,
  });
  const leader = await group.start("a");
  const feed = await startFeed(leader.feed);

  const env = {
    ETHREX_NETWORK: "chain:4242",
    BITCOIN_URL: node.settings["bitcoin.url"],
    BITCOIN_COOKIE_FILE: node.settings["bitcoin.cookie"],
  };
  const port = await freePort();
  const argv = ["--bootnodes", `127.0.0.1:${feed.port}`, "--require-checks", "--datadir", tempDir(onTestFinished)];
  const ports = ["--http.port", "0", "--authrpc.port", "0", "--p2p.port", "0", "--health.port", String(port)];
  startProgram("node", [...argv, ...ports], env);
  const get = (path: string) => fetch(`http://127.0.0.1:${port}${path}`);
  const status = () =>
    get("/status")
      .then(
        (answer) => answer.json(),
        () => undefined,
      )
      .catch(() => undefined);
  const follows = async () => {
    const height = Number(leader.node.chain.head.number);
    await expect.poll(async () => (await status())?.height, SOON).toBeGreaterThan(height);
    await expect.poll(async () => (await status())?.checks.state, SOON).toBe("checked");
  };
  const refuses = async (reason: string) => {
    await expect
      .poll(async () => (await status())?.checks, SOON)
      .toMatchObject({ state: "refused", reason: expect.stringContaining(reason) });
    expect(await (await get("/metrics")).text()).toContain("mojave_node_checks_refused 1");
    expect((await get("/healthz/ready")).status).toBe(503);
    return (await status()).height;
  };

  const [user] = randomAccounts(1);
  const balance = () => leader.node.chain.state.account(user.address)?.balance;
  await expect.poll(() => leader.records.get(recordNames.activation), SOON).toBeDefined();
  const bridge = taprootOf(bitcoinKey(KEY, "deposits"), "regtest").address;
  await node.ask("send", [{ [bridge]: 0.5 }, { data: toHex(user.address).slice(2) }]);
  await node.mine(2);
  await expect.poll(balance, SOON).toBe(5n * 10n ** 17n);
  await follows();

  frozen = await node.bitcoin.tip();
  const fields = { chainId: 4242n, to: user.address, data: new Uint8Array(16_000).fill(1) };
  const encoded = signedBy(user.privateKey, { ...fields, gasLimit: 700_000n, maxFeePerGas: 10n ** 9n });
  const force = (...words: string[]) => promisify(execFile)(process.execPath, [PROGRAM, "force", ...words], { env });
  const [{ stdout }] = await Promise.all([
    force(toHex(encoded)),
    expect(force("--network", "testnet", toHex(encoded))).rejects.toMatchObject({
      code: 2,
      stderr: expect.stringContaining("chain id"),
    }),
  ]);
  const reveal = await node.ask("getrawtransaction", /sent to Bitcoin as (\w+)/.exec(stdout)?.[1]);
  // Its output is the wallet's, of a type that the committer's rules don't list.
  expect(refusalsOf([fromHex(`0x${reveal}`)]).filter((rule) => rule !== "scriptpubkey")).toEqual([]);
  expect(await node.ask("getrawmempool")).toHaveLength(2);
  await node.mine(2 + 36);
  await refuses(`leaves out the forced transaction ${toHex(keccak256(encoded))}`);
  frozen = undefined;
  await expect.poll(() => leader.node.chain.reader.position(keccak256(encoded)), SOON).toBeDefined();
  await follows();

  const before = balance();
  const mint = encodeMint({ origin: origins.bitcoin, to: user.address, gwei: 5n * 10n ** 8n, source: "" });
  await record([[recordNames.mint(unusedMintNumber(leader.records)), mint]]);
  const height = await refuses("50000000 satoshis more than Bitcoin backs");
  expect((await status()).bridge.problems).toEqual([expect.stringMatching(/^a node stands still.* 0x0+b17c1\.$/)]);
  const { reader } = leader.node.chain;
  expect(reader.block(reader.hashAt(BigInt(height + 1))).withdrawals).toHaveLength(1);
  expect(balance()).toBe(before + 5n * 10n ** 17n);
});
