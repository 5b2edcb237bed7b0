import { silentLogger } from "@coracle/pod";
import { expect, it, onTestFinished } from "vitest";
import { encodeLocator } from "../../src/bitcoin/follow.ts";
import { parseCustody, publicKeyOf } from "../../src/custody/setting.ts";
import { createSignerCheck } from "../../src/custody/signer-check.ts";
import type { Term } from "../../src/leader/task.ts";
import { recordNames } from "../../src/records/names.ts";
import { serveSigner } from "../../src/signer/server.ts";
import { memoryRecords } from "../support/records.ts";

const keys = [1, 2, 3].map((byte) => publicKeyOf(new Uint8Array(32).fill(byte)));
const custody = `0;2:${keys.join()}`;

/** Checks once, with a vault of two of three signers. Resolves if all is well. */
async function check(answering: number, hasVault = true): Promise<void> {
  const urls = await Promise.all(
    keys.map(async (key, index) => {
      const status = () => (index < answering ? { key, custody } : Promise.reject(new Error("it is down")));
      const listener = await serveSigner({ status } as never, { host: "127.0.0.1", port: 0, token: undefined });
      onTestFinished(() => listener.close());
      return `http://127.0.0.1:${listener.port}`;
    }),
  );
  const records = memoryRecords();
  records.write([
    [recordNames.custody, hasVault ? Buffer.from(custody) : undefined],
    [recordNames.bridgeAddress, Buffer.from(parseCustody(custody, "regtest").vaults[0].address)],
    [recordNames.bridgeLocator, encodeLocator([])],
    [recordNames.bitcoinChain, Buffer.from("regtest")],
  ]);
  const end = new AbortController();
  const term = { records, signal: end.signal, logger: silentLogger } as unknown as Term;
  await createSignerCheck(urls).run(term, () => end.abort());
}

it("the leader reports a problem while fewer signers answer than must sign", async () => {
  await expect(check(1)).rejects.toThrow("payouts wait: 2 signers must sign, and 1 can");
  await expect(check(2)).resolves.toBeUndefined();
});

it("the leader needs no signer while the sequencers' key holds the coins", () =>
  expect(check(0, false)).resolves.toBeUndefined());
