import { describe, expect, it } from "vitest";
import { hashText } from "../../src/primitives/hash.ts";
import { decodeTransaction, encodeTransaction, type Transaction, txid } from "../../src/primitives/transaction.ts";
import { inputField } from "../../src/psbt/fields.ts";
import { formatPsbt, parsePsbt } from "../../src/psbt/psbt.ts";
import { foreignPayment } from "./support/chain.ts";
import { type Answer, code, openRpc, withRpc } from "./support/rpc.ts";
import { strangersAddress } from "./support/wallets.ts";

describe("JSON-RPC of the wallet", { timeout: 60_000 }, () => {
  it("sends, bumps and reports a payment as Bitcoin Core does", async () => {
    const { call, chain, pool } = await openRpc();
    expect(await call("getbalance")).toBe(50);
    const id = await call("sendtoaddress", strangersAddress, 1.5, "bread", "", false, true, null, null, null, 3);
    expect(await call("gettransaction", id)).toMatchObject({
      txid: id,
      amount: -1.5,
      confirmations: 0,
      trusted: true,
      "bip125-replaceable": "yes",
      comment: "bread",
      details: [{ category: "send", address: strangersAddress, amount: -1.5, abandoned: false }],
    });
    expect((await call("gettransaction", id, true, true)).decoded).toMatchObject({
      txid: id,
      vout: [{ n: 0 }, { n: 1 }],
    });
    const bumped = await call("bumpfee", id, { fee_rate: 20 });
    expect(bumped.fee).toBeGreaterThan(bumped.origfee);
    chain.mine(Buffer.of(0x6a), [...pool.transactions()], pool);
    const known = await call("gettransaction", bumped.txid, null, true);
    expect(known).toMatchObject({ confirmations: 1, blockheight: 102, "bip125-replaceable": "no", replaces_txid: id });
    expect(hashText(txid(decodeTransaction(Buffer.from(known.hex, "hex"))))).toBe(bumped.txid);
    expect(known.decoded.txid).toBe(bumped.txid);
    expect((await call("gettransaction", id)).confirmations).toBe(-1);
    const list = await call("listtransactions", "*", 10);
    expect(list.map(({ category }: Answer) => category)).toEqual(["generate", "send", "send"]);
    expect(await call("listtransactions", "mined", 1)).toMatchObject([
      { category: "generate", amount: 50, generated: true },
    ]);
  });

  it("shows balances and coins", async () => {
    const { call, pool, scriptOf } = await openRpc();
    const address = await call("getnewaddress", "shop", "bech32m");
    pool.add(foreignPayment([{ value: 25_000_000, script: scriptOf(address) }], 1));
    expect((await call("getbalances")).mine).toEqual({ trusted: 50, untrusted_pending: 0.25, immature: 0 });
    expect(await call("listunspent", 0)).toMatchObject([
      { amount: 50, safe: true, label: "mined" },
      { amount: 0.25, safe: false, address, confirmations: 0 },
    ]);
    expect(await call("listunspent", 0, 9999999, [address])).toHaveLength(1);
    expect(await call("listunspent", 0, 9999999, null, false)).toHaveLength(1);
    expect(await call("getreceivedbyaddress", address, 0)).toBe(0.25);
    expect(await call("listreceivedbyaddress", 0, true, null, address)).toMatchObject([
      { address, amount: 0.25, label: "shop" },
    ]);
    expect(await call("listreceivedbyaddress")).toMatchObject([{ amount: 50, confirmations: 101 }]);
    const [{ txid: id, vout }] = await call("listunspent");
    await call("lockunspent", false, [{ txid: id, vout }]);
    expect(await call("listlockunspent")).toEqual([{ txid: id, vout }]);
    await expect(call("sendtoaddress", strangersAddress, 1)).rejects.toMatchObject(code("walletInsufficientFunds"));
    await call("lockunspent", true);
    expect(await call("listlockunspent")).toEqual([]);
  });

  it.each([
    [{ fee_rate: 0 }, "Fee rate (0.000 sat/vB) is lower than the minimum fee rate setting (1.000 sat/vB)"],
    [{ fee_rate: "" }, "Invalid amount"],
    [{ fee_rate: 1e-9 }, "Invalid amount"],
    [{ fee_rate: "31.999999999999999999999" }, "Invalid amount"],
    [{ fee_rate: 1111111111111111 }, "Invalid amount"],
    [{ fee_rate: -1 }, "Amount out of range"],
    [{ fee_rate: true }, "Amount is not a number or string"],
    [{ conf_target: 0.1, estimate_mode: "foo" }, /^Invalid estimate_mode parameter, must be one of/],
    [{ conf_target: "6", estimate_mode: "economical" }, "JSON value of type string for field conf_target is not of"],
    [{ change_address: "none" }, "Change address must be a valid bitcoin address"],
    [{ input_weights: [] }, "Input weights should be specified in inputs rather than in options."],
  ])("refuses to send with %j, with Bitcoin Core's messages", async (options, reason) => {
    const { call } = await openRpc();
    await expect(call("send", { [strangersAddress]: 1 }, null, null, null, options)).rejects.toThrow(reason);
  });

  it.each(["1f-4", "", "0x10", " 1", "Infinity"])("refuses the amount %j", async (amount) => {
    const { call } = await openRpc();
    await expect(call("sendtoaddress", strangersAddress, amount)).rejects.toThrow("Invalid amount");
  });

  it("honours change_type and change_position", async () => {
    const { call } = await openRpc();
    const options = { change_type: "legacy", change_position: 0, add_to_wallet: false };
    const { psbt } = await call("send", { [strangersAddress]: 1 }, null, null, null, options);
    expect((await call("decodepsbt", psbt)).tx.vout[0].scriptPubKey.type).toBe("pubkeyhash");
  });

  it("can make a coin's existing lock persistent, but refuses to lock it twice otherwise", async () => {
    const { call, reopen } = await openRpc({ persistsCoinLocks: false });
    const [{ txid: id, vout }] = await call("listunspent");
    await call("lockunspent", false, [{ txid: id, vout }]);
    const again = call("lockunspent", false, [{ txid: id, vout }]);
    await expect(again).rejects.toThrow("Invalid parameter, output already locked");
    await call("lockunspent", false, [{ txid: id, vout }], true);
    expect(await withRpc(await reopen()).call("listlockunspent")).toEqual([{ txid: id, vout }]);
  });

  it("lists change as a payment once it has a label", async () => {
    const { call } = await openRpc();
    const id = await call("sendtoaddress", strangersAddress, 1);
    const { vout } = (await call("gettransaction", id, true, true)).decoded;
    const change = vout.find(({ value }: Answer) => value !== 1).scriptPubKey.address;
    expect(await call("listtransactions", "spare")).toEqual([]);
    await call("setlabel", change, "spare");
    expect(await call("listtransactions", "spare")).toMatchObject([{ txid: id, category: "receive", address: change }]);
    const { details } = await call("gettransaction", id);
    expect(details).toContainEqual(expect.objectContaining({ category: "receive", label: "spare" }));
  });

  it("labels addresses, and describes them in getaddressinfo", async () => {
    const { call } = await openRpc();
    const address = await call("getnewaddress", "shop");
    expect(await call("getaddressinfo", address)).toMatchObject({
      ismine: true,
      iswitness: true,
      witness_version: 0,
      ischange: false,
      labels: ["shop"],
      hdkeypath: expect.stringMatching(/^m\/84h\/1h\/0h\/0\/\d+$/),
    });
    expect(await call("getaddressinfo", strangersAddress)).toMatchObject({ ismine: false, isscript: false });
    await call("setlabel", address, "house");
    expect(await call("listlabels")).toEqual(["house", "mined"]);
    expect(await call("getaddressesbylabel", "house")).toEqual({ [address]: { purpose: "receive" } });
    await expect(call("getaddressesbylabel", "none")).rejects.toMatchObject(code("walletInvalidLabel"));
    await expect(call("getaddressinfo", "nonsense")).rejects.toMatchObject(code("invalidAddressOrKey"));
    await expect(call("getnewaddress", "", "oldest")).rejects.toMatchObject(code("invalidAddressOrKey"));
  });

  it("encrypts, unlocks and locks the wallet", async () => {
    const { call } = await openRpc();
    await expect(call("walletpassphrase", "p", 1)).rejects.toMatchObject(code("walletWrongEncryptionState"));
    await call("encryptwallet", "p");
    await expect(call("sendtoaddress", strangersAddress, 1)).rejects.toMatchObject(code("walletUnlockNeeded"));
    await expect(call("walletpassphrase", "wrong", 10)).rejects.toMatchObject(code("walletPassphraseIncorrect"));
    await call("walletpassphrase", "p", 10);
    expect((await call("getmnemonic")).mnemonic.split(" ")).toHaveLength(12);
    await call("sendtoaddress", strangersAddress, 1);
    await call("walletlock");
    await call("walletpassphrasechange", "p", "q");
    expect((await call("getwalletinfo")).unlocked_until).toBe(0);
  });

  it("selects the wallet by URL path, and requires one if several are loaded", async () => {
    const { call, on } = await openRpc();
    await call("createwallet", "second");
    await expect(call("getbalance")).rejects.toMatchObject(code("walletNotSpecified"));
    expect([await on("w", "getbalance"), await on("second", "getbalance")]).toEqual([50, 0]);
    await expect(on("third", "getbalance")).rejects.toMatchObject(code("walletNotFound"));
    await expect(call("loadwallet", "w")).rejects.toMatchObject(code("walletAlreadyLoaded"));
    await call("unloadwallet", "w");
    expect([await call("listwallets"), await call("getbalance")]).toEqual([["second"], 0]);
  });

  it("refuses invalid amounts", async () => {
    const { call } = await openRpc();
    for (const amount of [-1, 1e-9, 0.123456789, 22e6, "abc", {}])
      await expect(call("sendtoaddress", strangersAddress, amount)).rejects.toMatchObject(code("type"));
    await expect(call("sendtoaddress", strangersAddress, 0)).rejects.toMatchObject(code("walletInsufficientFunds"));
    for (const amount of ["0x10", "0b1", " 1"])
      await expect(call("sendmany", "", { [strangersAddress]: amount })).rejects.toMatchObject(code("type"));
    await expect(call("sendmany", "", {})).rejects.toMatchObject(code("walletInsufficientFunds"));
    expect(await call("sendmany", "", { [strangersAddress]: "0.1" })).toHaveLength(64);
  });

  it("funds, signs, finalizes and decodes PSBTs", async () => {
    const { call } = await openRpc();
    const { psbt, fee, changepos } = await call("walletcreatefundedpsbt", [], { [strangersAddress]: 2 }, null, {
      fee_rate: 5,
    });
    expect(changepos).toBe(0);
    const decoded = await call("decodepsbt", psbt);
    expect(decoded.fee).toBeCloseTo(fee, 8);
    expect(decoded.inputs[0]).toMatchObject({
      witness_utxo: { amount: 50 },
      bip32_derivs: [{ path: "m/84h/1h/0h/0/0" }],
    });
    expect(await call("finalizepsbt", psbt)).toMatchObject({ complete: false });
    const unfinished = await call("walletprocesspsbt", psbt, true, "ALL", true, false);
    expect((await call("decodepsbt", unfinished.psbt)).inputs[0].partial_signatures).toBeDefined();
    const combined = await call("combinepsbt", [psbt, unfinished.psbt]);
    const final = await call("finalizepsbt", combined);
    expect(final.complete).toBe(true);
    const signed = await call("walletprocesspsbt", psbt);
    expect(signed).toMatchObject({ complete: true, hex: final.hex });
    const none = await call("walletprocesspsbt", psbt, true, "NONE", true, false);
    const { partial_signatures: signatures } = (await call("decodepsbt", none.psbt)).inputs[0];
    expect(Object.values(signatures)).toEqual([expect.stringMatching(/02$/)]);
    const asking = parsePsbt(psbt);
    const inputs = asking.inputs.map((map) => map.with(inputField.sighashType, Buffer.of(2, 0, 0, 0)));
    await expect(call("walletprocesspsbt", formatPsbt({ ...asking, inputs }))).rejects.toThrow(/sighash/);
    await expect(call("decodepsbt", "nonsense")).rejects.toMatchObject(code("deserialization"));
  });

  it("funds a transaction without inputs, whose encoding looks like the segwit marker", async () => {
    const { call, scriptOf } = await openRpc();
    const outputs = [{ value: 1e8, script: scriptOf(strangersAddress) }];
    const raw = encodeTransaction({ version: 2, inputs: [], outputs, lockTime: 0 }).toString("hex");
    const { hex, fee, changepos } = await call("fundrawtransaction", raw);
    const funded = decodeTransaction(Buffer.from(hex, "hex"));
    expect(funded.inputs).toHaveLength(1);
    expect(funded.outputs[1 - changepos]).toEqual(outputs[0]);
    expect(fee).toBeGreaterThan(0);
    expect((await call("decodepsbt", await call("converttopsbt", raw))).tx.vout).toHaveLength(1);
    await expect(call("fundrawtransaction", raw, {}, true)).rejects.toMatchObject(code("deserialization"));
  });

  it.each(["bech32", "p2sh-segwit"])("signs for %s outputs given only in prevtxs", async (type) => {
    const { call, scriptOf } = await openRpc();
    const script = scriptOf(await call("getnewaddress", "", type));
    const input = {
      prevout: { hash: Buffer.alloc(32, 5), index: 3 },
      script: Buffer.alloc(0),
      sequence: 0,
      witness: [],
    };
    const raw = encodeTransaction({ version: 2, inputs: [input], outputs: [{ value: 1000, script }], lockTime: 0 });
    const sign = (previous: object) => call("signrawtransactionwithwallet", raw.toString("hex"), [previous]);
    const known = { txid: "05".repeat(32), vout: 3, scriptPubKey: script.toString("hex") };
    expect(await sign({ ...known, amount: 1 })).toMatchObject({ complete: true });
    await expect(sign(known)).rejects.toThrow("Missing amount");
    await expect(sign({ ...known, vout: undefined })).rejects.toThrow("Missing vout");
  });

  it("signs a raw transaction with segwit v0 and taproot inputs, and reports unknown ones", async () => {
    const { call, chain, scriptOf } = await openRpc();
    const taproot = await call("getnewaddress", "", "bech32m");
    chain.mine(Buffer.of(0x6a), [foreignPayment([{ value: 5000, script: scriptOf(taproot) }], 1)]);
    const inputs = (await call("listunspent")).map(({ txid: id, vout }: Answer) => ({
      prevout: { hash: Buffer.from(id, "hex").reverse(), index: vout },
      script: Buffer.alloc(0),
      sequence: 0xffffffff,
      witness: [],
    }));
    const raw: Transaction = {
      version: 2,
      inputs,
      outputs: [{ value: 1000, script: scriptOf(strangersAddress) }],
      lockTime: 0,
    };
    const signed = await call("signrawtransactionwithwallet", encodeTransaction(raw).toString("hex"));
    expect(inputs).toHaveLength(2);
    expect(signed).toEqual({ hex: expect.any(String), complete: true });
    const strange = { ...raw, inputs: [...inputs, { ...inputs[0], prevout: { hash: Buffer.alloc(32, 9), index: 0 } }] };
    const partly = await call("signrawtransactionwithwallet", encodeTransaction(strange).toString("hex"));
    expect(partly.complete).toBe(false);
    expect(partly.errors.at(-1).error).toBe("Input not found or already spent");
  });
});

it("two first requests for the default wallet get the same one", async () => {
  const { wallets } = await openRpc();
  for (const step of ["created", "loaded"]) {
    const [first, second] = await Promise.all([wallets.defaultWallet(), wallets.defaultWallet()]);
    expect(first, step).toBe(second);
    await wallets.unload("default");
  }
});

it("createwallet refuses a mnemonic for a wallet without keys", async () => {
  const { call, wallets } = await openRpc();
  const words = `${"abandon ".repeat(11)}about`;
  for (const isBlank of [true, false])
    await expect(call("createwallet", "x", !isBlank, isBlank, null, null, null, null, null, words)).rejects.toThrow(
      "takes no mnemonic",
    );
  expect(wallets.names()).toEqual(["w"]);
});
