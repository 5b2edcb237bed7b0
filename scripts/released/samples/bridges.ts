/** The records of both bridges, each beside its outer chain: a deposit, a paid withdrawal, and one that is still due. */
import assert from "node:assert/strict";
import { keccak256 } from "@coracle/evm";
import { eventually, freePort } from "@coracle/testing";
import { jsonRpc, pick, type Rpc } from "../json-rpc.ts";
import type { Sample } from "../sample.ts";
import type { Site } from "../site.ts";
import { STRANGER, startNode } from "./blockchain.ts";
import { accountOf, transact } from "./evm.ts";
import { HOME, initValidator, keyOfValidator, startValidator } from "./mezo.ts";
import { startSequencer, TEST_KEY } from "./mojave.ts";

const TIMEOUT_MS = 240_000;
const TENTH = 10n ** 17n;
const MOJAVE_WITHDRAWALS = "0x00000000000000000000000000000000000b17c0";
const MEZO_BTC = "0x7b7c000000000000000000000000000000000000";
const MEZO_BRIDGE = "0x7b7c000000000000000000000000000000000012";
const TEST_TBTC = "0x14f9A1d690EBcaA84E20eaCD3f5539F33aFc44C5";

interface Notes {
  readonly deposit: string;
  readonly paid: string;
  readonly due: string;
}

/** The data of a call whose last parameter may be of variable length. */
function callData(signature: string, words: readonly (bigint | string)[], last?: Buffer): string {
  const all = last ? [...words, 32 * (words.length + 1), last.length] : words;
  const selector = Buffer.from(keccak256(Buffer.from(signature))).toString("hex", 0, 4);
  const tail = last?.toString("hex").padEnd(64 * Math.ceil(last.length / 32), "0") ?? "";
  return `0x${selector}${all.map((word) => BigInt(word).toString(16).padStart(64, "0")).join("")}${tail}`;
}

/** Waits until the transfer is in that state. */
const transfersBy = (rpc: Rpc, method: string, beforeEachLook?: () => unknown) => (id: string, state: string) =>
  eventually(
    async () => {
      await beforeEachLook?.();
      const transfers = await rpc<{ state: string }[]>(method, id);
      const found = transfers.find((transfer) => transfer.state === state);
      assert(found, `${JSON.stringify(transfers)} is not ${state}.`);
      return pick(found, "id", "direction", "amount", "to");
    },
    undefined,
    TIMEOUT_MS,
  );

async function startRollup(site: Site) {
  const bitcoin = await startNode(site);
  const wallet = bitcoin.wallet();
  const miner = await wallet("getnewaddress");
  const mine = (blocks: number) => wallet("generatetoaddress", blocks, miner);
  await mine((await bitcoin.rpc("getblockcount")) === 0 ? 110 : 1);
  const proverPort = await freePort();
  const prover = site.start(["mojave-prover", "--no-daemon", "--datadir", "prover", "--prover.port", proverPort], {
    HEALTH_PORT: await freePort(),
  });
  const env = {
    PROVER_ADDRESS: `http://127.0.0.1:${proverPort}`,
    BITCOIN_URL: `http://127.0.0.1:${bitcoin.port}`,
    BITCOIN_USER: "test",
    BITCOIN_PASSWORD: "test",
    BITCOIN_CONFIRMATIONS: 1,
  };
  const sequencer = await startSequencer(site, "store", env);
  const mineWaiting = async () => (await bitcoin.rpc<unknown[]>("getrawmempool")).length > 0 && mine(1);
  return {
    rpc: sequencer.rpc,
    wallet,
    transfer: transfersBy(sequencer.rpc, "moj_getTransfers", mineWaiting),
    audit: () => site.run(["mojave-sequencer", "audit", "--datadir", "store"], { env }),
    stop: () => Promise.all([sequencer.stop("SIGKILL"), prover.stop(), bitcoin.stop()]),
  };
}

export const mojaveBridge: Pick<Sample, "write" | "read"> = {
  async write(site) {
    const { rpc, wallet, transfer, stop } = await startRollup(site);
    const address = await eventually(() => rpc("moj_getDepositAddress", accountOf(TEST_KEY)));
    const deposit = await wallet<string>("sendtoaddress", address, 1);
    await transfer(deposit, "credited");
    const data = callData("withdraw(string)", [], Buffer.from(STRANGER));
    const withdraw = async () => (await transact(rpc, TEST_KEY, MOJAVE_WITHDRAWALS, TENTH, data)).transactionHash;
    const paid = await withdraw();
    await transfer(paid, "paid");
    await site.writeNotes({ deposit, paid, due: await withdraw() } satisfies Notes);
    await stop();
  },

  async read(site) {
    const { deposit, paid, due } = await site.readNotes<Notes>();
    const { wallet, transfer, audit } = await startRollup(site);
    const transfers = [await transfer(deposit, "credited"), await transfer(paid, "paid"), await transfer(due, "paid")];
    const { unspents } = await wallet<{ unspents: unknown[] }>("scantxoutset", "start", [`addr(${STRANGER})`]);
    assert.equal(unspents.length, 2, "Each withdrawal is paid once.");
    await audit();
    return { transfers };
  },
};

async function startBridgedChain(site: Site) {
  const [address, sidecarAddress] = [`127.0.0.1:${await freePort()}`, `127.0.0.1:${await freePort()}`];
  const url = `http://${address}`;
  const outer = site.start(
    ["mezod", "testnet", "ethereum", "--address", address, "--genesis", `${HOME}/config/genesis.json`],
    { HEALTH_PORT: await freePort() },
  );
  const ethereum = jsonRpc(url);
  await outer.ready(() => ethereum("eth_blockNumber"));
  const sidecar = site.start(["mezod", "ethereum-sidecar"], {
    HEALTH_PORT: await freePort(),
    MEZOD_ETHEREUM_SIDECAR_SERVER_ADDRESS: sidecarAddress,
    MEZOD_ETHEREUM_SIDECAR_SERVER_ETHEREUM_NODE_ADDRESS: url,
    MEZOD_ETHEREUM_SIDECAR_SERVER_NETWORK: "developer",
  });
  const validator = await startValidator(site, sidecarAddress);
  return { url, ethereum, outer, sidecar, validator, transfer: transfersBy(validator.rpc, "mezo_getTransfers") };
}

export const mezoBridge: Pick<Sample, "write" | "read"> = {
  async write(site) {
    await initValidator(site);
    const { url, outer, sidecar, validator, transfer } = await startBridgedChain(site);
    const key = await keyOfValidator(site);
    await site.run(["mezod", "testnet", "lock", 1, "--to", accountOf(key), "--ethereum-node-address", url]);
    await transfer("1", "credited");
    await transact(validator.rpc, key, MEZO_BTC, 0n, callData("approve(address,uint256)", [MEZO_BRIDGE, 2n * TENTH]));
    const recipient = Buffer.from(accountOf(TEST_KEY).slice(2), "hex");
    const data = callData("bridgeOut(address,uint256,uint8,bytes)", [MEZO_BTC, TENTH, 0n], recipient);
    const withdraw = async () => (await transact(validator.rpc, key, MEZO_BRIDGE, 0n, data)).transactionHash;
    const paid = await withdraw();
    await transfer(paid, "paid");
    await sidecar.stop();
    await site.writeNotes({ deposit: "1", paid, due: await withdraw() } satisfies Notes);
    await Promise.all([validator.stop("SIGKILL"), outer.stop()]);
  },

  async read(site) {
    const { deposit, paid, due } = await site.readNotes<Notes>();
    const { ethereum, transfer } = await startBridgedChain(site);
    const transfers = [await transfer(deposit, "credited"), await transfer(paid, "paid"), await transfer(due, "paid")];
    const call = { to: TEST_TBTC, data: callData("balanceOf(address)", [accountOf(TEST_KEY)]) };
    assert.equal(
      BigInt(await ethereum<string>("eth_call", call, "latest")),
      2n * TENTH,
      "Each withdrawal is paid once.",
    );
    return { transfers };
  },
};
