/** The expected values are Bitcoin Core's (test/functional/rpc_signmessagewithprivkey.py, data/rpc_bip67.json). */
import { expect, it } from "vitest";
import { openRpc } from "./support/node.ts";

const KEY = "cUeKHd5orzT3mz8P9pxyREHfsWtVfgsfDjiZZBcjUBAaGk1BTj7N";
const MESSAGE = "This is just a test message";
const ADDRESS = "mpLQjfK79b7CCV4VMJWEWAj5Mpx8Up5zxB";
const SIGNATURE = "INbVnW4e6PeRmsv2Qgu8NuopvrVjkcxob+sX8OcZG0SALhWybUjzMLPdAsXI46YZGb0KQTRii+wWIQzRpG/U+S0=";

it("signmessagewithprivkey signs a message, and verifymessage accepts only the matching signature", async () => {
  await using rpc = await openRpc();
  const { call } = rpc;
  expect(await call("signmessagewithprivkey", KEY, MESSAGE)).toBe(SIGNATURE);
  expect(await call("verifymessage", ADDRESS, SIGNATURE, MESSAGE)).toBe(true);
  expect(await call("verifymessage", ADDRESS, SIGNATURE, `${MESSAGE}.`)).toBe(false);
  expect(await call("verifymessage", ADDRESS, SIGNATURE.replace("I", "J"), MESSAGE)).toBe(false);
  expect(await call("verifymessage", ADDRESS, "AAAA", MESSAGE)).toBe(false);
  const refusals = [
    [-5, "Invalid private key", "signmessagewithprivkey", "invalid_key", MESSAGE],
    [-5, "Invalid address", "verifymessage", "invalid_addr", SIGNATURE, MESSAGE],
    [-3, "Malformed base64 encoding", "verifymessage", ADDRESS, "invalid_sig", MESSAGE],
    [-3, "Address does not refer to key", "verifymessage", "2N8hwP1WmJrFF5QWABn38y63uYLhnJYJYTF", SIGNATURE, MESSAGE],
    [-1, "signmessagewithprivkey", "signmessagewithprivkey", "dummy"],
    [-1, "verifymessage", "verifymessage", "a", "b", "c", "d"],
  ];
  for (const [rpcCode, message, ...params] of refusals)
    await expect(call(...params)).rejects.toMatchObject({ rpcCode, message: expect.stringContaining(message) });
});

it("createmultisig makes legacy, P2SH-segwit and bech32 addresses, and refuses invalid arguments", async () => {
  await using rpc = await openRpc();
  const { call } = rpc;
  const keys = [
    "02ff12471208c14bd580709cb2358d98975247d8765f92bc25eab3b2763ed605f8",
    "02fe6f0a5a297eb38c391581c4413e084773ea23954d93f7753db7dc0adc188b2f",
  ];
  const create = (type, required = 2, from = keys) => call("createmultisig", required, from, type);
  const redeemScript = `5221${keys[0]}21${keys[1]}52ae`;
  const descriptors = { legacy: /^sh\(multi\(2,/, "p2sh-segwit": /^sh\(wsh\(multi\(2,/, bech32: /^wsh\(multi\(2,/ };
  for (const [type, descriptor] of Object.entries(descriptors)) {
    const made = await create(type);
    expect(made).toEqual({ address: expect.any(String), redeemScript, descriptor: expect.stringMatching(descriptor) });
    expect(await call("deriveaddresses", made.descriptor)).toEqual([made.address]);
  }
  const long =
    "04a34b99f22c790c4e36b2b3c2c35a36db06226e41c692fc82b8b56ac1c540c5bd5b8dec5235a0fa8722476c7709c02559e3aa73aa03918ba2d492eea75abea235";
  const { warnings, address } = await create("bech32", 2, [keys[0], long]);
  expect(warnings).toHaveLength(1);
  expect(address).toBe((await create("legacy", 2, [keys[0], long])).address);
  await expect(create("bech32m")).rejects.toMatchObject({ rpcCode: -5 });
  await expect(create("legacy", 3)).rejects.toThrow(
    "not enough keys supplied (got 2 keys, but need at least 3 to redeem)",
  );
  await expect(create("legacy", 0)).rejects.toMatchObject({ rpcCode: -8 });
  await expect(create("legacy", 1, ["00"])).rejects.toThrow("Invalid public key: 00");
  await expect(create("legacy", 1, Array(16).fill(keys[0]))).rejects.toThrow(
    "redeemScript exceeds size limit: 547 > 520",
  );
  expect(await create("bech32", 1, Array(20).fill(keys[0]))).toMatchObject({
    descriptor: expect.stringMatching(/^wsh\(multi\(1,/),
  });
});
