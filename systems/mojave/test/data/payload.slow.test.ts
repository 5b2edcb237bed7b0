import { brotliCompressSync, brotliDecompressSync, constants } from "node:zlib";
import { concat, encodeRlp, keccak256, toInteger, toWord } from "@coracle/evm";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { type BlockData, decodePayload, MAX_PAYLOAD_BYTES, PayloadWriter } from "../../src/data/payload.ts";
import { ruleChangeData } from "../../src/leader/epoch.ts";
import { commitmentScript } from "../../src/settlement/commitment.ts";
import { MAX_PART_BYTES } from "../../src/settlement/plan.ts";
import { signCommit, signReveal } from "../../src/settlement/sign.ts";
import { batchAt } from "../support/batches.ts";
import { KEY, WALLET } from "../support/rollup.ts";

function payloadOf(blocks: readonly BlockData[]) {
  const writer = new PayloadWriter();
  for (const block of blocks) writer.add(block);
  return writer.finish();
}

const params = { [constants.BROTLI_PARAM_QUALITY]: 1 };
const packed = (raw: Uint8Array) => concat(Uint8Array.of(1), brotliCompressSync(raw, { params }));
const columns = (...first: readonly Uint8Array[]) =>
  packed(encodeRlp(Array.from({ length: 30 }, (_, n) => first[n] ?? new Uint8Array())));

const number = fc.bigInt({ min: 0n, max: 2n ** 64n - 1n });
const bytes = fc.uint8Array({ maxLength: 300, size: "max" });
const transaction = fc
  .tuple(fc.nat(4), fc.array(fc.oneof(number, bytes, fc.array(bytes, { maxLength: 2 })), { maxLength: 14 }))
  .map(([type, fields]) => concat(type ? Uint8Array.of(type) : new Uint8Array(), encodeRlp(fields)));
const to = fc.uint8Array({ minLength: 20, maxLength: 20 });
const mint = fc.record({ number, origin: number, to, gwei: number, source: fc.string() });
const blocks = fc
  .array(
    fc.record({
      extraData: fc.uint8Array({ maxLength: 6 }),
      transactions: fc.array(transaction, { maxLength: 3 }),
      mints: fc.array(mint, { maxLength: 2 }),
    }),
    { maxLength: 3 },
  )
  .map((all) => all.map((block, n) => ({ ...block, timestamp: 1_800_000_000n + BigInt(n * n) })));

describe("the block data published on Bitcoin", () => {
  it("survives a round trip", async () => {
    const isKept = async (given) => void expect(await decodePayload(await payloadOf(given))).toEqual(given);
    await fc.assert(fc.property(blocks, isKept), { numRuns: 40 });
  });

  it("is decoded or cleanly refused, however it is corrupted before or after compression", async () => {
    const damage = fc.array(fc.tuple(fc.nat(), fc.nat(255)), { minLength: 1, maxLength: 4 });
    const outcomes = new Set<string>();
    const survives = async (given, changes, isInside) => {
      const payload = await payloadOf(given);
      const target = isInside ? brotliDecompressSync(payload.subarray(1)) : payload;
      for (const [at, value] of changes) target[at % target.length] = value;
      const read = decodePayload(isInside ? packed(target) : target);
      outcomes.add(await read.then(() => "read").catch(({ code, cause }) => `${code} ${cause instanceof TypeError}`));
    };
    await fc.assert(fc.property(blocks, damage, fc.boolean(), survives), { numRuns: 150 });
    expect([...outcomes].sort()).toEqual(["invalid false", "read"]);
  });

  const row = (count: number) => encodeRlp([1, 1, count, []]);
  it.each([
    ["unpacks to too much", () => packed(new Uint8Array(MAX_PAYLOAD_BYTES + 1)), "larger than"],
    ["has too many blocks", () => columns(Buffer.concat(Array(40_000).fill(row(0)))), "too much"],
    ["claims too many transactions", () => columns(row(2 ** 40)), "too much"],
    ["claims a transaction that it lacks", () => columns(row(1)), "cut short"],
    ["claims a huge field", () => columns(row(1), Buffer.of(2, 1), Buffer.of(0xbf), Buffer.alloc(8, 255)), "cut short"],
    ["has bytes left over", () => columns(row(0), Buffer.of(2, 0)), "belong to no block"],
    ["is of a newer version", () => Uint8Array.of(3), "newer version"],
  ])("is refused if it %s", async (_, payload, reason) => {
    await expect(decodePayload(payload())).rejects.toThrow(reason);
  });

  it("takes at most 100 bytes on Bitcoin per transfer, including the commit and reveal transactions", async () => {
    const noise = (n: number, kind: number) => keccak256(toWord(8 * n + kind));
    // Each is for a new account, and has an amount of nine digits. Signatures are noise to a compressor anyway.
    const transfer = (n: number) => {
      const [nonce, amount] = [noise(n, 0)[0] as number, (toInteger(noise(n, 1)) % 10n ** 9n) * 10n ** 9n];
      const call = [1729, nonce, 10n ** 9n, 10n ** 9n + 14n, 21_000, noise(n, 2).subarray(0, 20), amount, 0, []];
      const signature = [(noise(n, 3)[0] as number) % 2, toInteger(noise(n, 4)), toInteger(noise(n, 5)) >> 1n];
      return concat(Uint8Array.of(2), encodeRlp([...call, ...signature]));
    };
    const data = await payloadOf(
      Array.from({ length: 100 }, (_, block) => ({
        ...{ timestamp: BigInt(block + 1), extraData: Uint8Array.of(1), mints: [] },
        transactions: Array.from({ length: 10 }, (_, n) => transfer(10 * block + n)),
      })),
    );
    expect(data.length).toBeLessThan(MAX_PART_BYTES);
    const span = { after: 0n, first: 1n, parentHash: KEY, part: { id: KEY, index: 0, count: 1, data } };
    const commitment = { chainId: 1729n, batch: batchAt(1n), proof: new Uint8Array(79), span };
    const post = { script: commitmentScript(commitment, WALLET.publicKey, KEY), isSpan: true };
    const coin = { txid: "11".repeat(32), index: 0, value: 10n ** 6n };
    const pair = [signCommit([coin], post, WALLET, BigInt), signReveal(coin, post, WALLET, BigInt)];
    expect(pair.reduce((sum, { raw }) => sum + raw.length, 0) / 1000).toBeLessThan(100);
  });
});

it("only a payload with a change of rules has the version at which release 0.1.0 stops", async () => {
  const writer = new PayloadWriter();
  const block = { timestamp: 1n, extraData: Uint8Array.of(1), transactions: [], mints: [] };
  writer.add(block);
  expect((await writer.finish())[0]).toBe(1);
  writer.add({ ...block, extraData: ruleChangeData(1, 0, { mask: 1n, height: 9n }) });
  const payload = await writer.finish();
  expect([payload[0], (await decodePayload(payload)).length]).toEqual([2, 2]);
});
