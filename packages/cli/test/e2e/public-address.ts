/**
 * Applications of unchanged ethers and viem at a chain's public address, through a rollout and through crashes of the
 * pod that serves them. `CRASHES` says how many.
 */
import { randomBytes } from "node:crypto";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { pause } from "@coracle/base/async";
import { injectFault } from "@coracle/drill";
import { createClient, fromKubeconfig, isPodReady, resources } from "@coracle/kube";
import { expect, onTestFinished, vi } from "vitest";
import type { Installation } from "./installation.ts";

const CRASHES = Number(process.env.CRASHES ?? 2);
export const PUBLIC_ADDRESS_TIMEOUT_MS = 600_000 + CRASHES * 60_000;
const SOON = { timeout: 120_000, interval: 100 };
const POLL_MS = 200;
const RESEND_MS = 2000;
const MAX_RESTARTS = 3;
const ABI = ["event Counted(uint256 count)"];

export interface PublicChain {
  readonly url: string;
  readonly namespace: string;
  /** Selects the pods behind the address. */
  readonly selector: string;
  readonly statefulSets: readonly string[];
  fund(address: string): Promise<unknown>;
}

export async function expectOneNode(coracle: Installation, load: NodeJS.Require, chain: PublicChain): Promise<void> {
  const kubectl = (line: string) => coracle.ok(`kubectl -n ${chain.namespace} ${line}`, { timeoutMs: 300_000 });
  const kube = createClient(await fromKubeconfig([join(coracle.home, "kubeconfig")]));
  onTestFinished(() => kube.close());
  const { namespace, selector: labelSelector } = chain;
  const pods = async () => (await kube.list(resources.pods, { namespace, labelSelector })).items;
  const application = await startApplication(load, chain);
  for (const name of chain.statefulSets) {
    await kubectl(`rollout restart statefulset/${name}`);
    await kubectl(`rollout status statefulset/${name}`);
  }
  const rollout = await application.counts();
  const none = { missed: 0, repeated: 0 };
  expect(rollout).toMatchObject({ ethers: none, viem: none, olderStates: [] });

  for (let crash = 0; crash < CRASHES; crash++) {
    const victim = await busiest(await pods(), crash);
    const { name } = victim.metadata;
    const forget = await injectFault({ kube }, "kill", { kind: "kill", namespace, pods: [name] }, undefined);
    await forget();
    // The back-off doubles with each restart. A new pod has none, and another address.
    if (restartsOf(victim) >= MAX_RESTARTS)
      await kube.delete(resources.pods, name, { namespace, gracePeriodSeconds: 0 });
    const isBack = (pod) => pod.metadata.name === name && restartsOf(pod) !== restartsOf(victim) && isPodReady(pod);
    await application.nextEvent();
    await expect.poll(async () => (await pods()).some(isBack), { ...SOON, interval: 250 }).toBe(true);
    if (crash % 10 === 9) console.info(`${crash + 1} crashes`);
  }
  const crashes = await application.counts();
  console.info(`rollout: ${JSON.stringify(rollout)}\n${CRASHES} crashes: ${JSON.stringify(crashes)}`);
  expect(crashes).toMatchObject({ ethers: { missed: 0 }, viem: { missed: 0 }, olderStates: [] });
}

const restartsOf = ({ status }): number => status.containerStatuses?.[0].restartCount ?? 0;

/** The pod with the most open connections to its JSON-RPC. Of equal ones, as behind an Ingress, each has its turn. */
async function busiest(pods, turn: number) {
  const rows = (await readFile("/proc/net/tcp", "utf8")).split("\n").map((row) => row.trim().split(/\s+/));
  const countOf = ({ status }) => {
    const local = `${Buffer.from(status.podIP.split(".").reverse().map(Number)).toString("hex")}:2161`.toUpperCase();
    return rows.filter(([, address, , state]) => address === local && state === "01").length;
  };
  const most = Math.max(...pods.map(countOf));
  const serving = pods.filter((pod) => countOf(pod) === most);
  return serving[turn % serving.length];
}

/** Emits numbered events, one after the other. Each library listens, and checks the state after every second receipt. */
async function startApplication(load: NodeJS.Require, { url, fund }: PublicChain) {
  const [ethers, viem] = [load("ethers"), load("viem")];
  const provider = new ethers.JsonRpcProvider(url, undefined, { pollingInterval: POLL_MS });
  const client = viem.createPublicClient({ transport: viem.http(url), pollingInterval: POLL_MS });
  const wallet = new ethers.Wallet(`0x${randomBytes(32).toString("hex")}`, provider);
  await fund(wallet.address);
  await expect.poll(() => client.getBalance(wallet), SOON).toBeGreaterThan(0n);
  // The contract logs its input: CALLDATACOPY(0, 0, 32), LOG1(0, 32, topic).
  const code = `602060006000377f${ethers.id("Counted(uint256)").slice(2)}60206000a1`;
  const fees = { chainId: await client.getChainId(), maxFeePerGas: 10n ** 11n, maxPriorityFeePerGas: 10n ** 10n };
  const deployment = await wallet.sendTransaction({ ...fees, data: `0x602d8060093d393df3${code}` });
  const address = (await deployment.wait()).contractAddress;

  const stopped = new AbortController();
  const heard = { ethers: [] as number[], viem: [] as number[] };
  const olderStates: string[] = [];
  // ethers prints every failed poll.
  const quiet = vi.spyOn(console, "log").mockImplementation(() => {});
  await new ethers.Contract(address, ABI, provider).on("Counted", (count) => heard.ethers.push(Number(count)));
  const onLogs = (logs) => heard.viem.push(...logs.map(({ args }) => Number(args.count)));
  const unwatch = client.watchContractEvent({ address, abi: viem.parseAbi(ABI), onLogs });

  const readers = [
    {
      receipt: (hash) => provider.getTransactionReceipt(hash),
      nonce: () => provider.getTransactionCount(wallet.address),
      block: (number) => provider.getBlock(number),
    },
    {
      receipt: (hash) => client.getTransactionReceipt({ hash }),
      nonce: () => client.getTransactionCount(wallet),
      block: (blockNumber) =>
        client.getBlock({ blockNumber }).catch((error) => (error.name === "BlockNotFoundError" ? null : undefined)),
    },
  ];
  /** How many events have a receipt. An event's number is its transaction's nonce. */
  let emitted = 0;
  const emit = async (nonce: number) => {
    const reader = readers[nonce % 2];
    const data = ethers.toBeHex(nonce, 32);
    const raw = await wallet.signTransaction({ ...fees, nonce, to: address, data, gasLimit: 50_000n });
    for (let sentAt = 0; await pause(POLL_MS, stopped.signal);) {
      // A node's pool dies with it.
      if (Date.now() - sentAt > RESEND_MS) {
        sentAt = Date.now();
        await client.sendRawTransaction({ serializedTransaction: raw }).catch(() => undefined);
      }
      const receipt = await reader.receipt(ethers.keccak256(raw)).catch(() => undefined);
      if (!receipt) continue;
      const [count, block] = await Promise.all(
        [reader.nonce(), reader.block(receipt.blockNumber)].map((answer) => answer.catch(() => undefined)),
      );
      if (count <= nonce || block === null) olderStates.push(`after block ${receipt.blockNumber}`);
      emitted = nonce;
      return;
    }
  };
  const emitting = (async () => {
    while (!stopped.signal.aborted) await emit(emitted + 1);
  })();
  onTestFinished(async () => {
    stopped.abort();
    await emitting;
    unwatch();
    provider.destroy();
    quiet.mockRestore();
  });

  /** Waits until both listeners have heard an event that has no receipt yet, and resolves with its number. */
  const nextEvent = async () => {
    const next = emitted + 1;
    await expect
      .poll(() => Math.min(heard.ethers.at(-1) ?? 0, heard.viem.at(-1) ?? 0), SOON)
      .toBeGreaterThanOrEqual(next);
    return next;
  };
  // The first events may come before the filters exist.
  await nextEvent();
  let counted = await nextEvent();
  /** The counts since the last call. */
  const counts = async () => {
    const [first, last] = [counted, await nextEvent()];
    counted = last;
    const countsOf = (all: readonly number[]) => {
      const numbers = all.filter((number) => first < number && number <= last);
      const distinct = new Set(numbers).size;
      return { missed: last - first - distinct, repeated: numbers.length - distinct };
    };
    return { events: last - first, ethers: countsOf(heard.ethers), viem: countsOf(heard.viem), olderStates };
  };
  return { nextEvent, counts };
}
