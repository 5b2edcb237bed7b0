/** Checks the blockchain's guarantees after a drill (a fault-injection test) has ended its fault. */

import { mergeVerdicts, type ScenarioContext, type ScenarioVerdict } from "@coracle/drill";
import { isPodReady } from "@coracle/kube";
import { checkedNodesOf, type DrillNode, isAnswer, nodesOf } from "./nodes.ts";
import type { Payments } from "./payments.ts";
import { checkWallets } from "./wallets.ts";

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
  const findings = [
    { broken: await checkBlockKept(nodes, before) },
    ...(await Promise.all(nodes.map(checkTipTime))),
    { broken: await checkUtxoSets(context) },
    await checkWallets(context, nodes),
    { broken: await checkPaymentsKept(nodes, payments) },
  ];
  const facts = {
    nodes: nodes.length,
    "agreed before": `block ${before.height}`,
    "agreed after": `block ${after.height}, ${agreedMs} ms after the fault ended`,
    payments: payments.missing ? `none: ${payments.missing}` : payments.txids.length,
  };
  return mergeVerdicts({ facts, unchecked: payments.txids.length === 0 ? ["payments"] : [] }, ...findings);
}

async function checkBlockKept(nodes: readonly DrillNode[], { height, hash }: CommonBlock): Promise<string[]> {
  const hashes = await Promise.all(nodes.map((node) => node.call<string>("getblockhash", height)));
  return nodes.flatMap(({ name }, i) => (hashes[i] === hash ? [] : [`${name} lost block ${height}, agreed on before`]));
}

/** The drilled networks' `maxFutureSeconds`, doubled to allow for clock skew and slow requests. */
const MAX_AHEAD_SECONDS = 240;

/** However wrong a clock was, no tip may have a time so far ahead that other nodes would refuse it. */
async function checkTipTime({ name, call }: DrillNode): Promise<Partial<ScenarioVerdict>> {
  const info = await call<{ readonly time: number }>("getblockchaininfo");
  const subject = `the tip's time of ${name}`;
  if (!isAnswer(info)) return { facts: { [subject]: info.message }, unchecked: [subject] };
  const aheadSeconds = Math.round(info.time - Date.now() / 1000);
  return { broken: aheadSeconds > MAX_AHEAD_SECONDS ? [`the tip of ${name} is ${aheadSeconds} s ahead of time`] : [] };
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

/** Every payment must be in a block or in the mempool of some node. */
async function checkPaymentsKept(nodes: readonly DrillNode[], { txids }: Payments): Promise<string[]> {
  const broken: string[] = [];
  for (const txid of txids) {
    const answers = await Promise.all(nodes.map((node) => node.call<object>("getrawtransaction", txid, 1)));
    if (!answers.some(isAnswer)) broken.push(`payment ${txid} is nowhere`);
  }
  return broken;
}
