/** This thread is the chain's thread. It stands still, as during a slow block, while another process asks JSON-RPC. */
import { execFileSync } from "node:child_process";
import { jsonRpc } from "@coracle/base/json-rpc";
import { backendSource, fromInteger, type NodeService, serveRpc, toHex, toQuantity } from "@coracle/evm";
import { expect, it, onTestFinished } from "vitest";
import { encodeJson } from "../src/bridge/ledger/draft.ts";
import { chainDirIn, recordsDirIn } from "../src/integrity/stores.ts";
import { readNetwork } from "../src/network/network.ts";
import { recordNames } from "../src/records/names.ts";
import { propose } from "../src/sequencer/propose.ts";
import { sequencerReads } from "../src/sequencer/reads.ts";
import { startFeed, startNode } from "./support/nodes.ts";
import { payer, payment } from "./support/payments.ts";
import { TestSequencers } from "./support/sequencers.ts";

const SOON = { timeout: 60_000 };
const TIP = 4n * 10n ** 9n;
const SUGGESTED = toQuantity((TIP * 5n) / 4n);

const CLIENT = `
const [url, body] = process.argv.slice(1);
fetch(url, { method: "POST", headers: { "content-type": "application/json" }, body }).then((r) => r.text()).then(console.log);`;

function askWhileHeld(url: string, calls: Record<string, readonly unknown[]>) {
  const batch = Object.entries(calls).map(([method, params]) => ({ jsonrpc: "2.0", id: method, method, params }));
  const answers = JSON.parse(String(execFileSync(process.execPath, ["-e", CLIENT, url, JSON.stringify(batch)], SOON)));
  return Object.fromEntries(answers.map(({ id, result, error }) => [id, error ?? result]));
}

it.each(["sequencer", "node"])(
  "a %s answers a wallet's reads, with an up-to-date nonce, while its chain's thread is busy",
  async (role) => {
    const group = await TestSequencers.create({ key: payer.privateKey });
    onTestFinished(() => group[Symbol.asyncDispose]());
    const [leader, network] = [await group.start("a"), await readNetwork()];
    // A busy machine may end a term, so try until a leader takes it.
    const record = (name: string, value: Uint8Array) =>
      expect.poll(() => propose(leader.log, { kind: "records", changes: [[name, value]] }), SOON).toBeUndefined();
    await expect.poll(() => leader.node.chain.state.account(payer.address)?.balance, SOON).toBeGreaterThan(0n);
    await record(recordNames.pause, Buffer.from("so that the payment waits"));

    let served: { readonly service: NodeService; readonly id: string } = leader;
    if (role === "node") {
      const node = await startNode({ dir: group.dirOf("node"), network, bootnodes: [await startFeed(leader.feed)] });
      await expect.poll(() => node.node.chain.state.account(payer.address)?.balance, SOON).toBeGreaterThan(0n);
      served = { service: node.service, id: "node" };
    }
    const backend = backendSource(served.service, {
      dir: chainDirIn(group.dirOf(served.id)),
      config: network.genesis.config,
      ...(role === "sequencer" && { reads: sequencerReads(recordsDirIn(group.dirOf(served.id))) }),
    });
    const rpc = await serveRpc({ http: { host: "127.0.0.1", port: 0 }, backend });
    onTestFinished(() => rpc.stop());
    const url = `http://127.0.0.1:${rpc.http.port}`;
    const client = jsonRpc(url, { timeoutMs: SOON.timeout });

    const hash = await client.call("eth_sendRawTransaction", [toHex(payment(0))]);
    await record(recordNames.minimumTip, fromInteger(TIP));
    await expect.poll(() => client.call("eth_maxPriorityFeePerGas", []), SOON).toBe(SUGGESTED);
    const { eth_gasPrice, ...others } = askWhileHeld(url, {
      eth_getTransactionCount: [toHex(payer.address), "pending"],
      eth_getTransactionByHash: [hash],
      eth_getRawTransactionByHash: [toHex(new Uint8Array(32))],
      txpool_status: [],
      txpool_contentFrom: [toHex(payer.address)],
      eth_getPendingTransactions: [],
      eth_gasPrice: [],
      eth_maxPriorityFeePerGas: [],
      eth_feeHistory: ["0x1", "latest", [50]],
      eth_syncing: [],
      net_peerCount: [],
    });
    expect(BigInt(eth_gasPrice)).toBeGreaterThan(BigInt(SUGGESTED));
    expect(others).toMatchObject({
      eth_getTransactionCount: "0x1",
      eth_getTransactionByHash: { hash, nonce: "0x0" },
      eth_getRawTransactionByHash: "0x",
      txpool_status: { queued: "0x0" },
      txpool_contentFrom: { pending: { 0: { hash } }, queued: {} },
      eth_getPendingTransactions: [{ hash }],
      eth_maxPriorityFeePerGas: SUGGESTED,
      eth_feeHistory: { reward: [[SUGGESTED]] },
      eth_syncing: expect.toBeOneOf([false, expect.objectContaining({ highestBlock: expect.any(String) })]),
      net_peerCount: expect.stringMatching(/^0x[01]$/),
    });
    expect(others.txpool_contentFrom.queued).toEqual({});
    if (role === "node") return;

    const deposit = "d0".repeat(32);
    expect(askWhileHeld(url, { moj_time: [], moj_getTransfers: [deposit] })).toEqual({
      moj_time: expect.any(Number),
      moj_getTransfers: [],
    });
    await record(recordNames.uncredited("unnamed", deposit), encodeJson({ satoshis: "1", height: 1, time: 0 }));
    await leader.records.flush();
    expect(askWhileHeld(url, { moj_getTransfers: [deposit] }).moj_getTransfers).toMatchObject([{ state: "stuck" }]);
    expect(await client.call("moj_getTransfers", ["0"])).toEqual([]);
  },
  240_000,
);
