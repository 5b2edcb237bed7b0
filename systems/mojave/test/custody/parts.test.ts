import { randomBytes } from "node:crypto";
import { Random } from "@coracle/sim";
import { schnorr } from "@noble/curves/secp256k1.js";
import { describe, expect, it } from "vitest";
import { bitcoinKey, taprootOf } from "../../src/bitcoin/keys.ts";
import { MAX_PAYMENTS } from "../../src/bridge/ledger/plan.ts";
import { withoutSignatures, withWitnesses } from "../../src/bridge/transactions/wallet.ts";
import { VAULT_MOVE } from "../../src/bridge/withdrawals/payout-tag.ts";
import { collect } from "../../src/custody/collect.ts";
import { witnessOf } from "../../src/custody/inputs.ts";
import { parseRequest, type RemoteSigner } from "../../src/custody/protocol.ts";
import { VaultState } from "../../src/custody/reader.ts";
import { custodyChange } from "../../src/custody/record.ts";
import { checkCustody, MAX_SIGNERS, MAX_VAULT_INPUTS, parseCustody, publicKeyOf } from "../../src/custody/setting.ts";
import { codeOf } from "../../src/errors.ts";
import { recordNames } from "../../src/records/names.ts";
import { memoryRecords } from "../support/records.ts";
import { refusalsOf } from "../support/standard.ts";

const keys = Array.from({ length: MAX_SIGNERS + 1 }, (_, index) => new Uint8Array(32).fill(index + 1));
const publicKeys = keys.map(publicKeyOf);
const [a, b, c, d] = publicKeys;
const vaultOf = (entry: string) => parseCustody(`0;${entry}`, "regtest").vaults[0];
const vault = vaultOf(`2:${a},${b},${c}`);
const own = taprootOf(bitcoinKey(keys[0], "deposits"), "regtest");
const coin = (outpoint = `${randomBytes(32).toString("hex")}:0`) => ({ outpoint, satoshis: 100_000n, height: 1 });

describe("the CUSTODY setting", () => {
  it("gives the same multisig vault for any order of the keys", () => {
    expect(vaultOf(`2:${c},${a},${b}`).address).toBe(vault.address);
  });

  it.each([
    [`2:${a},${b},${c}`, "height"],
    ["0", "1 to 64 vaults"],
    [`0;${own.address}`, "no number of signatures"],
    [`0;3:${a},${b}`, "can't give 3"],
    [`0;0:${a}`, "can't give 0"],
    [`0;2:${a},${a}`, "twice"],
    [`0;1:${"ff".repeat(32)}`, "no point"],
    [`0;2:${a},${b};2:${b},${a}`, "a vault twice"],
    [`0;2:${publicKeys}`, "at most 15"],
    [`0;nowhere;1:${a}`, "no address"],
  ])("is refused with the reason if it is invalid (%#)", (text, why) => {
    expect(() => checkCustody(text)).toThrow(why);
  });

  it("must list every vault that has held the bridge's coins", () => {
    const records = memoryRecords();
    const change = (text: string) => custodyChange(records, text, "regtest");
    records.write([
      [recordNames.key, keys[0]],
      [recordNames.bridgeLocator, Uint8Array.of(1)],
    ]);
    expect(() => change(`0;2:${a},${b},${c}`)).toThrow(`HEIGHT;${own.address};`);
    records.write([change(`0;${own.address};2:${a},${b},${c}`), [recordNames.vault(5n), vault.script]]);
    expect(() => change(`0;${own.address};2:${a},${b},${d}`)).toThrow("every vault that has held the coins");
    expect(change(`0;${own.address};2:${a},${b},${c};2:${a},${b},${d}`)[0]).toBe(recordNames.custody);
  });
});

it.each([
  [2, 3],
  [MAX_SIGNERS, MAX_SIGNERS],
])("the largest payout with %i of %i signatures is standard, and no larger than planned", (threshold, count) => {
  const { quorum, script, inputSize } = vaultOf(`${threshold}:${publicKeys.slice(0, count)}`);
  const coins = Array.from({ length: MAX_VAULT_INPUTS }, () => coin());
  const outputs = Array.from({ length: MAX_PAYMENTS + 1 }, () => ({ script, value: 1_000n }));
  const payout = { coins, outputs, tag: { first: 0n, detail: 99 } };
  const raw = withWitnesses(payout, Array(coins.length).fill(witnessOf(quorum, () => new Uint8Array(64))));
  const size = (3 * withoutSignatures(payout).bytes.length + raw.length) / 4;
  expect(refusalsOf([raw])).toEqual([]);
  expect(coins.length * inputSize + outputs.length * 43 + 11 - size).toSatisfy((rest) => rest >= 0 && rest < 200);
});

it("parsing any signing request either returns a well-formed one or refuses it", () => {
  const random = new Random(31);
  const good = { kind: "payout", numbers: [1, 2], feeRate: 2.5, txid: a };
  const bad = [undefined, null, -1, Number.NaN, "", "accept", {}, [2, 1], [1, 1], [-1], [0.5], [...Array(101).keys()]];
  expect(parseRequest({ ...good, outputs: [] })).toEqual(good);
  for (let round = 0; round < 300; round++) {
    const value = random.pick(bad);
    const request = random.chance(0.1) ? value : { ...good, [random.pick(Object.keys(good))]: value };
    expect(() => parseRequest(request)).toThrow(expect.toSatisfy((error) => codeOf(error) === "invalid"));
  }
});

describe("collecting signatures", () => {
  const hash = randomBytes(32);
  const signatureBy = (index: number) => Buffer.from(schnorr.sign(hash, keys[index])).toString("hex");
  const answering = (name: string, answer: unknown): RemoteSigner => ({ name, sign: async () => answer });
  const honest = (index: number) =>
    answering(`s${index}`, { key: publicKeys[index], signatures: [signatureBy(index)] });
  const ask = (signers: readonly RemoteSigner[], timeoutMs = 3_600_000) =>
    collect(
      { signers, timeoutMs, yieldNow: async () => undefined, signal: new AbortController().signal },
      { kind: "accept", address: vault.address },
      [{ vault, hash }],
    );

  it("does not wait for an unresponsive signer, and cancels its request", async () => {
    let given: AbortSignal | undefined;
    const sign = (_, signal) => {
      given = signal;
      return new Promise(() => undefined);
    };
    expect([...(await ask([{ name: "silent", sign }, honest(0), honest(2)])).keys()]).toEqual([a, c]);
    expect(given?.aborted).toBe(true);
  });

  it("ignores duplicate keys, unknown keys and invalid signatures, and reports why", async () => {
    const signers = [
      ...[honest(0), honest(0), honest(3), answering("null", null)],
      answering("copy", { key: b, signatures: [signatureBy(0)] }),
      answering("no", { refusal: "not \u001b now" }),
    ];
    await expect(ask(signers)).rejects.toThrow(
      /s3: its answer has no .* null: its answer has no .* copy: its signature is not valid; no: not \? now/,
    );
  });

  it("fails when its timeout has passed", async () => {
    const silent = { name: "silent", sign: () => new Promise(() => undefined) };
    await expect(ask([silent], 1)).rejects.toThrow("silent: no answer within 1 ms");
  });
});

it("spending a UTXO left at the sequencers' old address neither changes the bridge's address nor completes a withdrawal", () => {
  const state = new VaultState(own.script);
  const spendings = [];
  const take = (from: string | undefined, scripts: Uint8Array[], first = 0n) => {
    const outputs = scripts.map((script) => ({ script, value: 50_000n }));
    const transaction = withoutSignatures({ coins: [coin(from)], outputs, tag: { first, detail: 0 } });
    state.applyTransaction(transaction, 1, { onDeposit: () => undefined, onSpend: (spend) => spendings.push(spend) });
    return transaction.id;
  };
  const id = take(undefined, [own.script, own.script, own.script]);
  const head = `${take(`${id}:0`, [vault.script], VAULT_MOVE)}:0`;
  const other = vaultOf(`1:${d}`).script;
  take(`${id}:1`, [other], VAULT_MOVE);
  take(`${id}:2`, [other]);
  expect(state).toMatchObject({ scripts: [own.script, vault.script], head });
  expect(spendings).toEqual([]);
  expect([...state.coins.keys()]).toEqual([head]);
});
