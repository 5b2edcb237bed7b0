import { silentLogger } from "@coracle/pod";
import { expect, it } from "vitest";
import { custodyText, publicKeyOf } from "../../src/custody/setting.ts";
import { readNetwork } from "../../src/network/network.ts";
import { Signer } from "../../src/signer/signer.ts";

it("a signer signs nothing on mainnet if the genesis allocates coins", async () => {
  const privateKey = new Uint8Array(32).fill(1);
  const key = { privateKey, publicKey: publicKeyOf(privateKey) };
  const network = await readNetwork("chain:4242");
  const genesis = { ...network.genesis, alloc: { [`0x${"11".repeat(20)}`]: { balance: "0x1" } } };
  const bitcoin = { until: () => bitcoin, tip: async () => ({ chain: "main" }) };
  const custody = custodyText(0, 1, [key.publicKey]);
  const options = { key, custody, bitcoin, network: { ...network, genesis }, allowsUnbacked: false };
  const signer = new Signer({ ...options, logger: silentLogger } as never);
  await expect(signer.run(new AbortController().signal)).rejects.toThrow("The genesis has coins");
  expect(await signer.sign({ kind: "accept", address: "any" })).toHaveProperty("refusal");
});
