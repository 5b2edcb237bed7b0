/** Checks the blockchain's guarantees after a drill (a fault-injection test) has ended its fault. */

import type { ScenarioContext, ScenarioVerdict } from "@coracle/drill";
import { isPodReady } from "@coracle/kube";
import { checkedNodesOf, type DrillNode, isAnswer, nodesOf } from "./nodes.ts";
import type { Payments } from "./payments.ts";

/** A block that all nodes had before the fault. */
export interface CommonBlock {
  readonly height: number;
  readonly hash: string;
}

/** Waits until all nodes have the same block at the height of the lowest tip. That height must be at least `min`. */
export async function waitForCommonBlock(context: ScenarioContext, min = 0): Promise<CommonBlock> {
  let common: CommonBlock | undefined;
  await context.waitFor("the nodes to agree on a chain", async () => {
    common = await findCommonBlock(await checkedNodesOf(context), min);
    return common !== undefined;
  });
  return common as CommonBlock;
}

async function findCommonBlock(nodes: readonly DrillNode[], min: number): Promise<CommonBlock | undefined> {
  if (nodes.length === 0 || !nodes.every(({ pod }) => isPodReady(pod))) return undefined;
  const heights = (await Promise.all(nodes.map((node) => node.call<number>("getblockcount")))).filter(isAnswer);
  const height = Math.min(...heights);
  if (heights.length < nodes.length || height < min) return undefined;
  const hashes = await Promise.all(nodes.map((node) => node.call<string>("getblockhash", height)));
  const [hash] = hashes;
  return typeof hash === "string" && hashes.every((other) => other === hash) ? { height, hash } : undefined;
}

/** Checks the nodes after the fault. `before` is the block they agreed on before it. */
export async function checkGuarantees(
  context: ScenarioContext,
  before: CommonBlock,
  payments: Payments,
): Promise<ScenarioVerdict> {
  const startMs = performance.now();
  const after = await waitForCommonBlock(context, before.height);
  const agreedMs = Math.round(performance.now() - startMs);
  const nodes = await checkedNodesOf(context);
  context.log(`${nodes.length} nodes agree on block ${after.height}`);
  const broken = [
    ...(await checkBlockKept(nodes, before)),
    ...(await checkTipTimes(nodes)),
    ...(await checkUtxoSets(context)),
    ...(await checkWalletRescans(context, nodes)),
    ...(await checkPaymentsKept(nodes, payments)),
  ];
  const facts = {
    nodes: nodes.length,
    "agreed before": `block ${before.height}`,
    "agreed after": `block ${after.height}, ${agreedMs} ms after the fault ended`,
    payments: payments.missing ? `none: ${payments.missing}` : payments.txids.length,
  };
  return { facts, broken, ...(payments.txids.length === 0 && { unchecked: ["payments"] }) };
}

async function checkBlockKept(nodes: readonly DrillNode[], { height, hash }: CommonBlock): Promise<string[]> {
  const hashes = await Promise.all(nodes.map((node) => node.call<string>("getblockhash", height)));
  return nodes.flatMap(({ name }, i) => (hashes[i] === hash ? [] : [`${name} lost block ${height}, agreed on before`]));
}

/** The drilled networks' `maxFutureSeconds`, doubled to allow for clock skew and slow requests. */
const MAX_AHEAD_SECONDS = 240;

/** However wrong a clock was, no tip may have a time so far ahead that other nodes would refuse it. */
async function checkTipTimes(nodes: readonly DrillNode[]): Promise<string[]> {
  const infos = await Promise.all(nodes.map((node) => node.call<{ readonly time: number }>("getblockchaininfo")));
  const now = Date.now() / 1000;
  return nodes.flatMap(({ name }, i) => {
    const info = infos[i];
    const aheadSeconds = info && isAnswer(info) ? Math.round(info.time - now) : 0;
    return aheadSeconds > MAX_AHEAD_SECONDS ? [`the tip of ${name} is ${aheadSeconds} s ahead of time`] : [];
  });
}

interface CoinSet {
  readonly bestblock: string;
  readonly hash_serialized_3: string;
}

/**
 * Nodes with the same tip must have the same coins. New blocks may come meanwhile, so the nodes are asked until their
 * tips are the same.
 */
async function checkUtxoSets(context: ScenarioContext): Promise<string[]> {
  let sets: readonly CoinSet[] = [];
  await context.waitFor("the nodes' coins at one block", async () => {
    const nodes = await nodesOf(context);
    sets = (await Promise.all(nodes.map((node) => node.call<CoinSet>("gettxoutsetinfo")))).filter(isAnswer);
    return sets.length === nodes.length && new Set(sets.map(({ bestblock }) => bestblock)).size === 1;
  });
  const isEqual = new Set(sets.map(({ hash_serialized_3: hash }) => hash)).size === 1;
  return isEqual ? [] : ["nodes with the same block have different coins"];
}

interface WalletBalances {
  readonly mine: Readonly<Record<string, number>>;
  readonly lastprocessedblock: { readonly height: number };
}

/** A wallet must show the same balances after it has read the whole chain again. */
async function checkWalletRescans(context: ScenarioContext, nodes: readonly DrillNode[]): Promise<string[]> {
  const broken: string[] = [];
  for (const node of nodes) {
    const wallets = await node.call<readonly string[]>("listwallets");
    // Webservers create their wallet only when it is needed.
    if (isAnswer(wallets) && wallets.length === 0) continue;
    let balances: readonly WalletBalances[] = [];
    await context.waitFor(`the wallet of ${node.name} between two blocks`, async () => {
      const before = await node.call<WalletBalances>("getbalances");
      const scanned = await node.call<object>("rescanblockchain");
      const after = await node.call<WalletBalances>("getbalances");
      balances = [before, after].filter(isAnswer);
      const [height, heightAfter] = balances.map(({ lastprocessedblock }) => lastprocessedblock.height);
      return isAnswer(scanned) && balances.length === 2 && height === heightAfter;
    });
    const [beforeRescan, afterRescan] = balances.map(({ mine }) => JSON.stringify(mine));
    if (beforeRescan !== afterRescan)
      broken.push(`the wallet of ${node.name} shows ${beforeRescan}, a replay gives ${afterRescan}`);
  }
  return broken;
}

/** Every payment must be in a block or in the mempool of some node. */
async function checkPaymentsKept(nodes: readonly DrillNode[], { txids }: Payments): Promise<string[]> {
  const broken: string[] = [];
  for (const txid of txids) {
    const answers = await Promise.all(nodes.map((node) => node.call<object>("getrawtransaction", txid, 1)));
    if (!answers.some(isAnswer)) broken.push(`payment ${txid} is nowhere`);
  }
  return broken;
}
