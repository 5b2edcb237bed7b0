import { EMPTY } from "@coracle/evm";
import * as fc from "fast-check";
import { expect, it } from "vitest";
import { Draft } from "../../src/bridge/ledger/draft.ts";
import { forcedIn, forcedScript, whyIgnored } from "../../src/forced/envelope.ts";
import { addForced, firstForced, forcedQueueChanges } from "../../src/forced/queue.ts";
import { bitcoinReferenceOf, epochData, epochOf } from "../../src/leader/epoch.ts";
import { activationIn, activationPieces, appendActivationPiece } from "../../src/records/activation.ts";
import { signedBy } from "../support/payments.ts";
import { memoryRecords } from "../support/records.ts";

const KEY = new Uint8Array(32).fill(5);
const signed = (fields = {}) =>
  signedBy(KEY, { chainId: 7n, gasLimit: 5_000_000n, maxFeePerGas: 10n ** 8n, ...fields });
const witnessOf = (script: Uint8Array) => [new Uint8Array(64), script, new Uint8Array(33)];

it("a flood of forced transactions delays the deadlines of later ones, and evicts none", () => {
  const records = memoryRecords();
  for (const [height, count] of [
    [100, 300],
    [101, 1],
    [110, 1],
  ]) {
    const draft = new Draft(records);
    addForced(
      draft,
      { height, hash: "ab".repeat(32), previous: "", bytes: Buffer.alloc(80) },
      Array(count).fill(signed()),
    );
    records.write(draft.drainChanges());
  }
  const dues: number[] = [];
  for (let next = firstForced(records); next; next = firstForced(records)) {
    dues.push(next.due);
    records.write(forcedQueueChanges({ number: 1n, extraData: epochData(1, { height: 0, forcedId: next.forcedId }) }));
  }
  expect(dues).toEqual([...Array(128).fill(136), ...Array(128).fill(137), ...Array(45).fill(138), 146]);
});

it.each([
  [{}, undefined],
  [{ chainId: 8n }, "chain id"],
  [{ gasLimit: 5_000_001n }, "gas limit"],
  [{ maxFeePerGas: 10n ** 8n - 1n }, "maxFeePerGas"],
  [{ data: new Uint8Array(16_384) }, "16384 bytes"],
])("a forced transaction's chain id, gas limit, fee cap and size are validated: %#", (fields, objection) => {
  expect(whyIgnored(signed(fields), 7n)).toEqual(objection && expect.stringContaining(objection));
});

it("a forced transaction survives a round trip through its Bitcoin script", async () => {
  const holds = (raw) => void expect(forcedIn(witnessOf(forcedScript(raw, KEY)))).toEqual(raw);
  await fc.assert(fc.property(fc.uint8Array({ minLength: 100, maxLength: 2_000, size: "max" }), holds), {
    numRuns: 30,
  });
});

it("parsing forced transactions from arbitrary Bitcoin data never throws", async () => {
  const script = forcedScript(signed(), KEY);
  const change = fc.tuple(fc.nat(script.length - 1), fc.nat(255));
  await fc.assert(
    fc.property(fc.array(change, { maxLength: 3 }), (changes) => {
      const raw = forcedIn(witnessOf(changes.reduce((bytes, [at, byte]) => bytes.with(at, byte), script)));
      expect(["string", "undefined"]).toContain(typeof whyIgnored(raw ?? EMPTY, 7n));
    }),
    { numRuns: 1_000 },
  );
});

it("a block's extraData round-trips the epoch with the Bitcoin height and the forced transaction's id", () => {
  for (const mark of [{ height: 900_000 }, { height: 0, forcedId: new Uint8Array(22).fill(1) }]) {
    const header = { number: 1n, extraData: epochData(300, mark) };
    expect([epochOf(header), bitcoinReferenceOf(header)]).toEqual([300, mark]);
  }
});

it("the activation message for validation against Bitcoin applies once complete and valid, and is immutable", () => {
  const checks = { chain: "main 00", start: 5, script: "0x51", from: 9, confirmations: 6, withdrawal: 0 };
  const read = (pieces) => {
    const records = memoryRecords();
    for (const piece of pieces) records.write([appendActivationPiece(records, piece)]);
    return activationIn(records);
  };
  expect(read(activationPieces(checks).slice(0, -1))).toBeUndefined();
  expect(read([...activationPieces(checks), ...activationPieces({ ...checks, confirmations: 1 })])).toEqual(checks);
  for (const wrong of [null, { ...checks, confirmations: 0 }, { ...checks, script: "0x5" }, { ...checks, start: 10 }])
    expect(read(activationPieces(wrong))).toBeUndefined();
});
