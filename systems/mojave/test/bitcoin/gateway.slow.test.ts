/** A healthy Bitcoin node that is hard to use: behind a gateway, with a whitelist, or in a gap between blocks. */
import { describe, expect, it } from "vitest";
import { connectBitcoin } from "../../src/bitcoin/client.ts";
import { findLag } from "../../src/bitcoin/lag.ts";
import { boundedScan } from "../../src/settlement/earlier-rollup.ts";
import { startGateway } from "../support/gateway.ts";

const hangUp = () => Promise.reject();

it.each([
  ["status 403", () => ({ status: 403 }), /refuses getblockhash.*rpcwhitelist.*rpcallowip/],
  ["an unknown method", () => ({ error: { code: -32601, message: "Method not found" } }), /getblockhash/],
  ["a closed connection", hangUp, /No Bitcoin node answers.*rpcallowip/],
])("the message for %s names what to allow", async (_, answer, message) => {
  await expect(connectBitcoin(await startGateway(answer)).hashAt(1)).rejects.toThrow(message);
});

describe("the scan of unspent outputs", () => {
  async function behind(answer) {
    const node = { scans: 0, isScanning: false };
    const address = await startGateway(({ params: [action] }) => {
      if (action === "status") return { result: node.isScanning ? { progress: 41 } : null };
      if (node.isScanning) return { error: { code: -8, message: "Scan already in progress" } };
      node.isScanning = true;
      node.scans++;
      return answer();
    });
    return { node, scan: boundedScan(address) };
  }

  it.each([
    ["times out", () => ({ status: 504 })],
    ["hangs up", hangUp],
  ])("shows its progress, and is given up after the second time that a gateway %s", async (_, answer) => {
    const { node, scan } = await behind(answer);
    await expect(scan([])).rejects.toThrow("cut off at 41 %");
    await expect(scan([])).rejects.toMatchObject({ rpcCode: -8, message: expect.stringContaining("is at 41 %") });
    for (const message of [/^The call/, /after 2 attempts.*timeout.*BITCOIN_SKIP_SCAN/]) {
      node.isScanning = false;
      // Any other code would count as a refusal, and the rollup would begin unchecked.
      await expect(scan([])).rejects.toMatchObject({ code: "unreachable", message: expect.stringMatching(message) });
    }
    expect(node.scans).toBe(2);
  });

  it("is not given up because the node behind the gateway is down", async () => {
    let answer: object = { status: 504 };
    const scan = boundedScan(await startGateway(() => answer));
    await Promise.all([1, 2].map(() => expect(scan([])).rejects.toMatchObject({ kind: "busy" })));
    answer = { result: { success: true, unspents: [] } };
    expect(await scan([])).toEqual([]);
  });
});

it.each([
  ["a gap", {}, 8, undefined, /62 minutes old. A long gap .* ends by itself.*BITCOIN_ASSUME_CURRENT/],
  ["a gap after the stated block", {}, 8, "aa", undefined],
  ["a gap after another block", {}, 8, "bb", /62 minutes old/],
  ["no peers", {}, 0, false, /no peers.*BITCOIN_ASSUME_CURRENT=true/],
  ["no peers, as the only node", {}, 0, true, undefined],
  ["missing blocks, whatever is stated", { headers: 6 }, 8, true, /5 of 6 blocks/],
])("whether a node lags with %s", async (_, fields, peers, stated, lag) => {
  const time = Date.now() / 1000 - 62 * 60 - 1;
  const info = { chain: "signet", blocks: 5, headers: 5, bestblockhash: "aa", time, ...fields };
  const address = await startGateway(({ method }) => ({ result: method === "getconnectioncount" ? peers : info }));
  expect(await findLag(address, stated)).toEqual(lag && expect.stringMatching(lag));
});
