/** Payments that are given up or refused while something else looks at them. */
import { rename, rm, writeFile } from "node:fs/promises";
import { dirname } from "node:path";
import { describe, expect, it } from "vitest";
import { runToEnd } from "../../src/time-slices.ts";
import type { ChainWallet } from "../../src/wallet/wallet.ts";
import { WalletError } from "../../src/wallet-error.ts";
import { foreignPayment } from "./support/chain.ts";
import { elsewhere, openNode, strangersAddress, type TestNode } from "./support/wallets.ts";

it("a wallet refuses to abandon a payment while it is being resubmitted to the mempool", {
  timeout: 60_000,
}, async () => {
  const node = await openNode();
  const wallet = await node.wallets.create("w");
  const script = node.scriptOf(await wallet.newAddress());
  node.chain.mine(elsewhere, [foreignPayment([{ value: 5e8, script }], 1)]);
  const { txid } = await wallet.send([{ address: strangersAddress, amount: 1e8 }]);
  for (const held of [...node.pool.held.values()]) node.pool.drop(held, "expired");
  const submit = node.pool.submit.bind(node.pool);
  let decide = (): void => undefined;
  const asked = new Promise<void>((resolve) => {
    node.pool.submit = async (transaction) => {
      resolve();
      await new Promise<void>((decided) => {
        decide = decided;
      });
      await submit(transaction);
    };
  });
  node.clock.now += 3_600_000;
  node.deepen(1);
  await asked;
  const abandoned = wallet.abandon(txid);
  decide();
  await expect(abandoned).rejects.toMatchObject({ code: "not-abandonable" });
  expect(wallet.transaction(txid)?.status.kind).toBe("mempool");
});

describe("a payment that the mempool refuses", { timeout: 60_000 }, () => {
  /** Pays while `meanwhile` happens. */
  async function refused(meanwhile: (node: TestNode, wallet: ChainWallet) => Promise<void>): Promise<ChainWallet> {
    const node = await openNode();
    const wallet = await node.wallets.create("w");
    const script = node.scriptOf(await wallet.newAddress());
    node.chain.mine(elsewhere, [foreignPayment([{ value: 5e8, script }], 1)]);
    node.pool.submit = async () => {
      await meanwhile(node, wallet);
      throw new WalletError("rejected", "mempool full");
    };
    const payment = wallet.send([{ address: strangersAddress, amount: 1e8 }]);
    await expect(payment).rejects.toMatchObject({ code: "rejected" });
    return wallet;
  }

  it("is not restored by a concurrent rescan", async () => {
    let goOn = (): void => undefined;
    let search: Promise<void> | undefined;
    const wallet = await refused(async ({ chain }, payer) => {
      const waiting = new Promise<void>((resolve) => {
        goOn = resolve;
      });
      chain.requireHistory = () => waiting;
      search = payer.rescan(0);
    });
    goOn();
    await search;
    expect(runToEnd(wallet.history()).map(({ category }) => category)).toEqual(["receive"]);
  });

  it("is not resubmitted by a concurrent rebroadcast", async () => {
    let attempts = 0;
    const wallet = await refused(async ({ clock, deepen }) => {
      if (++attempts > 1) return;
      clock.now += 3_600_000;
      deepen(1);
      for (let turn = 0; turn < 5; turn++) await new Promise((resolve) => setImmediate(resolve));
    });
    await wallet.payer.settled();
    expect(attempts).toBe(1);
  });

  it("reports the I/O error, not the refusal, if it can't be removed from the wallet file", async () => {
    const node = await openNode();
    const wallet = await node.wallets.create("w");
    node.chain.mine(elsewhere, [foreignPayment([{ value: 5e8, script: node.scriptOf(await wallet.newAddress()) }], 1)]);
    const folder = dirname(node.path);
    node.pool.submit = async () => {
      await rename(folder, `${folder}.away`);
      await writeFile(folder, "");
      throw new WalletError("rejected", "mempool full");
    };
    const payment = wallet.send([{ address: strangersAddress, amount: 1e8 }]);
    await expect(payment).rejects.toMatchObject({ syscall: "mkdir" });
    await rm(folder);
    await rename(`${folder}.away`, folder);
  });
});
