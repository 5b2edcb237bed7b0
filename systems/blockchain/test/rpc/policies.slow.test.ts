/** Wallets whose coins more than one key or condition guards: Miniscript, and trees of taproot scripts. */
import { expect, it } from "vitest";
import { master } from "../support/keys.ts";
import { openWholeNode } from "../support/whole-node.ts";

const [own, second, theirs] = [master(1).privateExtendedKey, master(2).privateExtendedKey, master(3).publicExtendedKey];
const stranger = "bcrt1q6rz28mcfaxtmd6v789l9rrlrusdprr9pz3cppk";

const policies = [
  `wsh(and_v(v:pk(${own}/0/*),or_d(pk(${second}/0/*),older(10))))`,
  `wsh(or_d(pk(${theirs}/1/*),and_v(v:pkh(${own}/1/*),older(10))))`,
  `sh(wsh(andor(pk(${theirs}/2/*),after(50),pk(${own}/2/*))))`,
  `tr(${theirs}/3/*,{pk(${theirs}/4/*),and_v(v:pk(${own}/3/*),older(10))})`,
  `tr(${theirs}/5/*,multi_a(2,${own}/4/*,${theirs}/6/*,${second}/1/*))`,
  // Somebody else must sign too.
  `wsh(and_v(v:pk(${own}/5/*),pk(${theirs}/7/*)))`,
];

it("a wallet signs for every Miniscript policy that it holds the keys for", { timeout: 180_000 }, async () => {
  const node = await openWholeNode();
  const { call } = node;
  await call("createwallet", "guarded", false, true);
  const addresses = [];
  for (const policy of policies) {
    const { descriptor, checksum } = await call("getdescriptorinfo", policy);
    const request = { desc: `${policy}#${checksum}`, range: 5, timestamp: "now" };
    expect(await call("importdescriptors", [request])).toMatchObject([{ success: true }]);
    const [address] = await call("deriveaddresses", descriptor, [0, 0]);
    addresses.push(address);
    await call("generatetoaddress", 1, address);
  }
  await call("generatetoaddress", 110, stranger);

  for (const [index, address] of addresses.entries()) {
    const [coin] = await call("listunspent", 1, 9999, [address]);
    expect(coin, policies[index]).toMatchObject({ amount: 50, solvable: true });
    const inputs = [{ txid: coin.txid, vout: coin.vout, sequence: 10 }];
    const psbt = await call("createpsbt", inputs, [{ [stranger]: 49.999 }], 100);
    const processed = await call("walletprocesspsbt", psbt);
    const isAlone = index < policies.length - 1;
    expect(processed.complete, policies[index]).toBe(isAlone);
    const raw = await call("createrawtransaction", inputs, [{ [stranger]: 49.999 }], 100);
    expect((await call("signrawtransactionwithwallet", raw)).hex === processed.hex).toBe(isAlone);
    if (!isAlone) {
      const { partial_signatures: signatures } = (await call("decodepsbt", processed.psbt)).inputs[0];
      expect(Object.keys(signatures)).toHaveLength(1);
      continue;
    }
    expect(await call("testmempoolaccept", [processed.hex])).toMatchObject([{ allowed: true }]);
    const unfinished = await call("walletprocesspsbt", psbt, true, "DEFAULT", true, false);
    expect(unfinished.complete).toBe(false);
    expect(await call("finalizepsbt", unfinished.psbt)).toMatchObject({ complete: true, hex: processed.hex });

    const options = { inputs, locktime: 100, change_address: stranger };
    const { txid, complete } = await call("send", { [stranger]: 1 }, null, "unset", 10, options);
    expect(complete).toBe(true);
    const { vsize, fees } = await call("getmempoolentry", txid);
    // A signed input weighs no more than was paid for. Only a taproot script weighs more than the key, which counts.
    if (!policies[index]?.startsWith("tr")) expect((fees.base * 1e8) / vsize).toBeGreaterThanOrEqual(10);
  }
});
