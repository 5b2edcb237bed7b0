/** What bounds the methods of a large wallet. */
import { describe, expect, it } from "vitest";
import { withChecksum } from "../../src/address/descriptor.ts";
import { hashFromText } from "../../src/primitives/hash.ts";
import { METHOD_CLASSES } from "../../src/rpc/method-classes.ts";
import { shortSlices, turnsDuring, withLimits } from "../rpc/support/turns.ts";
import { TPUB } from "../support/keys.ts";
import { foreignPayment } from "./support/chain.ts";
import { type Answer, openRpc } from "./support/rpc.ts";
import { elsewhere } from "./support/wallets.ts";

/** A wallet with 21 mature coins, each on an address of its own. */
async function richNode() {
  const node = await openRpc();
  let address = "";
  for (let n = 0; n < 20; n++) {
    address = await node.call("getnewaddress", "shop");
    node.chain.mine(node.scriptOf(address));
  }
  node.deepen(100);
  return { ...node, address };
}

describe("a wallet", () => {
  it("lets only one of two concurrent callers lock a coin", async () => {
    const { call } = await richNode();
    const [{ txid, vout }] = await call("listunspent");
    shortSlices();
    const both = await Promise.allSettled([1, 2].map(() => call("lockunspent", false, [{ txid, vout }], false)));
    expect(both.map(({ status }) => status)).toEqual(["fulfilled", "rejected"]);
  });

  it("yields to the event loop in every listing method, with the same result", async () => {
    const { call, address } = await richNode();
    const given: Readonly<Record<string, unknown[]>> = {
      getaddressesbylabel: ["shop"],
      getbalance: ["*", 1],
      getreceivedbyaddress: [address],
      getreceivedbylabel: ["shop"],
      listtransactions: ["*", 100],
      lockunspent: [true],
    };
    const names = Object.entries(METHOD_CLASSES).flatMap(([name, requestClass]) =>
      requestClass === "wallet" ? [name] : [],
    );
    const ask = (name: string) => call(name, ...(given[name] ?? []));
    const atOnce = await Promise.all(names.map(ask));
    shortSlices();
    for (const [at, name] of names.entries()) {
      const { value, turns } = await turnsDuring(() => ask(name));
      expect(value, name).toEqual(atOnce[at]);
      expect(turns, name).toBeGreaterThanOrEqual(20);
    }
  });

  it.each([
    ["one block", (turn: number) => turn === 10],
    ["a block between any two slices", () => true],
  ])("lists a consistent state although %s arrives meanwhile", async (_, isDue) => {
    const node = await richNode();
    shortSlices();
    const mine = (turn: number) => isDue(turn) && node.chain.mine(node.scriptOf(node.address));
    const { value } = await turnsDuring(() => node.call("listtransactions", "*", 100), mine);
    expect(value.length).toBeGreaterThan(21);
    const tips = value.map(({ blockheight, confirmations }: Answer) => blockheight + confirmations - 1);
    expect(new Set(tips)).toEqual(new Set([node.chain.tip().height]));
  });

  it("refuses a listing when too little memory is left", async () => {
    const { call } = await richNode();
    shortSlices();
    withLimits({ freeHeapBytes: Number.POSITIVE_INFINITY });
    await expect(call("listunspent")).rejects.toThrow("too little memory left");
  });

  it("yields to the event loop while it signs and derives keys", async () => {
    const { call, address } = await richNode();
    shortSlices();
    expect((await turnsDuring(() => call("sendtoaddress", address, 1040))).turns).toBeGreaterThanOrEqual(20);
    expect((await turnsDuring(() => call("keypoolrefill", 130))).turns).toBeGreaterThanOrEqual(30);
    expect((await call("getwalletinfo")).keypoolsize).toBeGreaterThanOrEqual(130);
  });

  it("repeats coin selection if its coins or its change address are used meanwhile", async () => {
    const node = await richNode();
    const fund = () => node.call("walletcreatefundedpsbt", [], { [node.address]: 1040 });
    const { psbt } = await fund();
    const [first] = await node.call("listunspent");
    const conflict = foreignPayment([{ value: 1, script: elsewhere }], 1);
    const prevout = { hash: hashFromText(first.txid)!, index: first.vout };
    const spendFirst = () =>
      node.chain.mine(elsewhere, [{ ...conflict, inputs: [{ ...conflict.inputs[0]!, prevout }] }]);
    shortSlices();
    expect((await node.call("decodepsbt", psbt)).tx.vin).toHaveLength(21);
    await expect(turnsDuring(fund, (turn) => turn === 50 && spendFirst())).rejects.toThrow("Insufficient funds");

    let given: Promise<string> | undefined;
    const { value } = await turnsDuring(
      () => node.call("walletcreatefundedpsbt", [], { [node.address]: 1 }),
      (turn) => {
        if (turn === 50) given = node.call("getrawchangeaddress");
      },
    );
    const { vout } = (await node.call("decodepsbt", value.psbt)).tx;
    expect(await given).toMatch(/^bcrt1/);
    expect(vout[value.changepos].scriptPubKey.address).not.toBe(await given);
  });

  it("refuses a keypool refill or an import beyond the key limit, and stays unchanged", async () => {
    const { call, on } = await openRpc();
    withLimits({ watchedKeys: 500 });
    await expect(call("keypoolrefill", 1000)).rejects.toThrow("at most 500 keys");
    await call("createwallet", "watching", true);
    const request = (text: string) => ({ desc: withChecksum(text), range: 199, timestamp: "now" });
    const wide = request(`wsh(multi(1,${TPUB}/0/*,${TPUB}/1/*,${TPUB}/2/*))`);
    expect(await on("watching", "importdescriptors", [wide])).toMatchObject([
      { success: false, error: { message: expect.stringContaining("at most 500 keys") } },
    ]);
    expect((await on("watching", "listdescriptors")).descriptors).toEqual([]);
  });
});
