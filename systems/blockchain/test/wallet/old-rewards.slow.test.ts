/** A miner's wallet that leaves its old rewards on disk must show the same as a twin that has all in memory. */
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { scriptOfAddress } from "../../src/address/address.ts";
import { limits } from "../../src/limits/limits.ts";
import { hashFromText } from "../../src/primitives/hash.ts";
import { receivedMethods } from "../../src/rpc/wallet/received.ts";
import { runToEnd } from "../../src/time-slices.ts";
import type { Wallet } from "../../src/wallet/api.ts";
import { walletChain, walletPool } from "../../src/wallet/node-ports.ts";
import { openWallets } from "../../src/wallet/wallets.ts";
import { network, scriptOf, TestNode } from "../chain/support/node.ts";
import { strangersAddress } from "./support/wallets.ts";

const byOutpoint = (a, b): number => a.txid.localeCompare(b.txid) || a.vout - b.vout;
const sum = (amounts): number => amounts.reduce((total, { value }) => total + value, 0);

function listsOf(wallet: Wallet): Record<string, readonly unknown[]> {
  const history = runToEnd(wallet.history({ withChange: true }));
  const { total } = wallet.historyPage(0, 0);
  const pages = Array.from({ length: Math.ceil(total / 37) }, (_, page) => wallet.historyPage(37 * page, 37).entries);
  return {
    sums: [wallet.info().transactions, total, wallet.balances(), sum(runToEnd(wallet.trustedAmounts(300)))],
    coins: runToEnd(wallet.coins()).toSorted(byOutpoint),
    history,
    since: runToEnd(wallet.history({ afterHeight: 50 })),
    newestFirst: [...wallet.historyNewestFirst()],
    pages: pages.flat(),
    transactions: [...new Set(history.map(({ txid }) => txid))].map((txid) => wallet.transaction(txid)),
    used: runToEnd(wallet.addresses()).filter(({ used }) => used),
  };
}

/** What the wallet answers about its income, while no list may have an old reward. */
async function incomeOf(wallet: Wallet, address: string): Promise<unknown[]> {
  const context = { wallets: { loaded: () => [wallet] }, chain: { network } };
  const call = (name: string, values) =>
    receivedMethods.find((each) => each.name === name).run(context, values, { signal: new AbortController().signal });
  const { listedRewards } = limits;
  limits.listedRewards = 0;
  onTestFinished(() => void Object.assign(limits, { listedRewards }));
  const answers: unknown[] = [];
  for (const minconf of [0, 500]) {
    answers.push(await call("getreceivedbyaddress", { address, minconf }));
    answers.push(await call("listreceivedbylabel", { minconf }));
  }
  await call("listreceivedbyaddress", { minconf: 999_999_999, include_empty: true });
  limits.listedRewards = listedRewards;
  return answers;
}

/**
 * A payment is seen before the reward of its block, but follows it once that is old, as it does after any restart. So
 * unless the wallets have just started, only the rewards must be in the same order.
 */
function expectSame(wallet: Wallet, twin: Wallet, isRestarted = false): void {
  const [actual, expected] = [listsOf(wallet), listsOf(twin)];
  const isOrdered = (item): boolean => isRestarted || ["generate", "immature"].includes(item.category);
  const linesOf = (list): string[] => list.map((item) => JSON.stringify(item));
  const arranged = (list) => [...linesOf(list.filter(isOrdered)), ...linesOf(list).sort()];
  for (const name of Object.keys(expected)) expect(arranged(actual[name]), name).toEqual(arranged(expected[name]));
}

it("a wallet with old rewards equals its twin after payments, restarts and deep reorgs", {
  timeout: 120_000,
}, async () => {
  await using node = await TestNode.open({ chain: { minRewardHistory: 40, recentHeaders: 20 } });
  const errors: unknown[] = [];
  const open = (name: string, more = {}) =>
    openWallets(join(node.dir, `${name}.dat`), {
      network,
      chain: { ...walletChain(node.chain), ...more },
      pool: walletPool(node.mempool),
      now: () => node.clock.wallMs(),
      gapLimit: 10,
      onError: (_message, error) => errors.push(error),
    });
  const openBoth = () => Promise.all([open("miner"), open("twin", { rewards: undefined })]);
  let files = await openBoth();
  let wallet = await files[0].create("w");
  let twin = await files[1].create("w", { mnemonic: wallet.mnemonic() });
  const addresses = [await wallet.newAddress(), await wallet.newAddress()];
  const scripts = addresses.map((one) => scriptOfAddress(one, network));
  const inMemory = (): number => [...wallet.payer.planner.view().txStore.wtxs()].length;
  const compare = () => expectSame(wallet, twin);

  async function mine(blocks: number): Promise<void> {
    for (let i = 0; i < blocks; i++) {
      node.clock.advance(1000);
      const script = i % 7 === 6 ? scriptOf(1) : scripts[Number(i % 3 === 0)];
      await node.miner.generate(1, script);
    }
  }
  async function restart(): Promise<void> {
    for (const file of files) await file.close();
    await node.stop();
    await node.start();
    files = await openBoth();
    [wallet, twin] = files.map((file) => file.get("w"));
  }
  const pay = (payer: Wallet, coins: number) => payer.send([{ address: strangersAddress, amount: coins * 1e8 }]);

  try {
    // These rewards are spent before they are old.
    await mine(30);
    await pay(wallet, 120);
    await mine(700);
    expect(inMemory()).toBeLessThan(wallet.info().transactions - 200);
    compare();
    expect(await incomeOf(wallet, addresses[0])).toEqual(await incomeOf(twin, addresses[0]));

    // More than the recent rewards are worth. The twin's payment is news to the wallet.
    await pay(wallet, 13_000);
    compare();
    await mine(2);
    await pay(twin, 2000);
    const [locked] = runToEnd(wallet.coins());
    expect(locked.depth).toBeGreaterThan(300);
    for (const each of [wallet, twin]) await each.lockCoins([locked], true);
    await mine(2);
    compare();
    await restart();
    expectSame(wallet, twin, true);
    expect(inMemory()).toBeLessThan(wallet.info().transactions - 100);
    expect(runToEnd(wallet.lockedCoins())).toEqual(runToEnd(twin.lockedCoins()));
    expect(wallet.coin({ hash: hashFromText(locked.txid), index: locked.vout })?.locked).toBe(true);

    // Old rewards become immature, and then orphans. Another branch overwrites their index.
    for (const height of [531, 350]) {
      await node.chain.invalidate(node.chain.at(height).hash);
      compare();
    }
    await mine(330);
    compare();
    await restart();
    compare();

    const { trusted } = wallet.balances();
    await wallet.send([{ address: strangersAddress, amount: trusted - 51e8 }], { feeRate: 2 });
    await mine(1);
    compare();
    expect(errors).toEqual([]);
  } finally {
    for (const file of files) await file.close();
  }
});

it("rewards that were spent and then pruned while the wallet was away are not counted", {
  timeout: 60_000,
}, async () => {
  await using node = await TestNode.open({ chain: { minRewardHistory: 40, prune: { kind: "manual" } } });
  const options = { network, chain: walletChain(node.chain), pool: walletPool(node.mempool), gapLimit: 10 };
  const open = () => openWallets(join(node.dir, "wallets.dat"), { ...options, now: () => node.clock.wallMs() });
  await node.miner.generate(5, scriptOf(1));
  let file = await open();
  try {
    const wallet = await file.create("w", { birthday: 3 });
    const script = scriptOfAddress(await wallet.newAddress(), network);
    await node.miner.generate(40, script);
    await node.miner.generate(10, scriptOf(1));
    const everything = { address: strangersAddress, amount: wallet.balances().trusted };
    await wallet.send([everything], { subtractFeeFrom: [strangersAddress] });
    await node.miner.generate(300, scriptOf(1));
    await node.chain.rewards.extend(script, 100);
    await file.close();
    await node.chain.prune(60);
    file = await open();
    expect([node.chain.pruning.last, node.chain.rewards.endOf(script).count]).toEqual([60, 40]);
    expect(file.get("w").balances().trusted).toBe(0);
  } finally {
    await file.close();
  }
});
