import { silentLogger } from "@coracle/pod";
import { until } from "@coracle/testing";
import { expect, it, onTestFinished } from "vitest";
import { custodyText, publicKeyOf } from "../../src/custody/setting.ts";
import { readNetwork } from "../../src/network/network.ts";
import { NodeGuard } from "../../src/node/guard.ts";
import { Signer } from "../../src/signer/signer.ts";
import { FakeBitcoin } from "../support/bitcoin.ts";
import { tempDir } from "../support/temporary.ts";

it.each([
  [1, 3],
  [3, 1],
])(
  "a signer that needs %i confirmations reads %i of 3 new Bitcoin blocks before it answers",
  async (confirmations, read) => {
    const dir = tempDir(onTestFinished);
    const privateKey = new Uint8Array(32).fill(1);
    const key = { privateKey, publicKey: publicKeyOf(privateKey) };
    const bitcoin = new FakeBitcoin();
    const guard = await NodeGuard.create({ member: "signer", dir, logger: silentLogger });
    const options = { guard, key, custody: custodyText(0, 1, [key.publicKey]), bitcoin, confirmations };
    const signer = new Signer({ ...options, network: await readNetwork("chain:4242"), logger: silentLogger } as never);
    const stopping = new AbortController();
    const running = signer.run(stopping.signal);
    onTestFinished(async () => {
      stopping.abort();
      await running;
      await signer.close();
      await guard.stop();
    });
    await until(() => signer.lag === undefined);
    bitcoin.mine(3);
    await signer.sign({ kind: "accept", address: "any" });
    expect(signer.status().vault?.bitcoinHeight).toBe(read);
  },
);
