/** A check of `coracle drill`: each wallet must show the same balances after a rescan of the whole chain. */
import { mergeVerdicts, type ScenarioContext, type ScenarioVerdict } from "@coracle/drill";
import { type DrillNode, isAnswer } from "./nodes.ts";

interface Balances {
  readonly mine: Readonly<Record<string, number>>;
  readonly lastprocessedblock: { readonly height: number; readonly hash?: string };
}

interface History {
  readonly transactions: readonly {
    readonly amount: number;
    readonly generated?: boolean;
    readonly blockheight?: number;
  }[];
}

export async function checkWallets(context: ScenarioContext, nodes: readonly DrillNode[]): Promise<ScenarioVerdict> {
  const findings: Partial<ScenarioVerdict>[] = [];
  for (const node of nodes) {
    const wallets = await node.call<readonly string[]>("listwallets");
    // Webservers create their wallet only when it is needed.
    if (!isAnswer(wallets) || wallets.length > 0) findings.push(await checkWallet(context, node));
  }
  return findings.length > 0 ? mergeVerdicts(...findings) : unchecked("wallets", "no node has one");
}

/** Rescans only once, even if blocks come meanwhile: a second attempt would compare a replay with a replay. */
async function checkWallet(context: ScenarioContext, node: DrillNode): Promise<Partial<ScenarioVerdict>> {
  const wallet = `the wallet of ${node.name}`;
  const callWithRetry = async <T>(...args: Parameters<DrillNode["call"]>): Promise<T> => {
    let answer: unknown;
    await context.waitFor(`${wallet} to answer ${args[0]}`, async () => {
      answer = await node.call(...args);
      return isAnswer(answer);
    });
    return answer as T;
  };
  const before = await callWithRetry<Balances>("getbalances");
  await callWithRetry("rescanblockchain");
  const after = await callWithRetry<Balances>("getbalances");
  const [shown, replayed] = [before, after].map(({ mine }) => JSON.stringify(mine));
  if (shown === replayed) return {};
  const difference = `shows ${shown}, a replay gives ${replayed}`;
  const { hash } = before.lastprocessedblock;
  if (hash === after.lastprocessedblock.hash) return { broken: [`${wallet} ${difference}`] };
  if (hash && hasGainedOnlyRewards(before, after, await callWithRetry<History>("listsinceblock", hash))) return {};
  // A reorganisation, or a payment that was still on its way, may be the cause.
  return unchecked(wallet, `${difference}, but the chain has changed meanwhile`);
}

/** Compares totals, since new blocks move coins from one balance to another. */
function hasGainedOnlyRewards(before: Balances, after: Balances, { transactions }: History): boolean {
  const rewards = transactions
    .filter(({ generated, blockheight }) => generated && blockheight && blockheight <= after.lastprocessedblock.height)
    .map(({ amount }) => amount);
  return satoshisOf([...Object.values(before.mine), ...rewards]) === satoshisOf(Object.values(after.mine));
}

const satoshisOf = (amounts: readonly number[]): number =>
  amounts.reduce((sum, coins) => sum + Math.round(coins * 1e8), 0);

const unchecked = (subject: string, reason: string): ScenarioVerdict => ({
  facts: { [subject]: reason },
  broken: [],
  unchecked: [subject],
});
