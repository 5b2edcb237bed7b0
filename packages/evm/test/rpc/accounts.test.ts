import { describe, expect, it } from "vitest";
import { concat } from "../../src/bytes/bytes.ts";
import { fromHex, toHex } from "../../src/bytes/hex.ts";
import { toWord } from "../../src/bytes/integers.ts";
import { addressOfKey, sign } from "../../src/crypto/signature.ts";
import { developmentGenesis } from "../../src/dev/genesis.ts";
import { typedData, typedDataDigest } from "../../src/rpc/accounts/typed-data.ts";
import { openContext } from "../../src/rpc/context.ts";
import { resolveLimits } from "../../src/rpc/limits.ts";
import { callMethod } from "../../src/rpc/methods/methods.ts";
import { decodeTransaction, signTransaction } from "../../src/transaction/codec.ts";
import { openSharedNode } from "../chain/support.ts";

const key = new Uint8Array(32).fill(1);
const address = addressOfKey(key);
const [from, to] = [toHex(address), `0x${"ee".repeat(20)}`];
const genesis = { chainId: 1337n, accounts: [{ address, privateKey: key }], balance: 10n ** 20n };
const { backend } = await openSharedNode(
  developmentGenesis({ ...genesis, gasLimit: 30_000_000n, timestamp: 0n, fork: "osaka" } as never),
);

const signer = {
  accounts: async () => [address],
  send: async ({ sender: _, ...fields }) => backend.pool.add(signTransaction(fields, key).encoded),
  sign: async (_, digest) => {
    const { r, s, yParity } = sign(digest, key);
    return concat(toWord(r), toWord(s), Uint8Array.of(27 + yParity));
  },
};

function askerOf(extra) {
  const context = openContext({ ...backend, ...extra }, resolveLimits());
  return async (method, ...params: unknown[]) => callMethod(context as never, undefined, method, params) as never;
}
const ask = askerOf({ signer });

/** The example in EIP-712, which also gives its digest and signature. */
const mail = {
  types: {
    EIP712Domain: [
      { name: "name", type: "string" },
      { name: "version", type: "string" },
      { name: "chainId", type: "uint256" },
      { name: "verifyingContract", type: "address" },
    ],
    Person: [
      { name: "name", type: "string" },
      { name: "wallet", type: "address" },
    ],
    Mail: [
      { name: "from", type: "Person" },
      { name: "to", type: "Person" },
      { name: "contents", type: "string" },
    ],
  },
  primaryType: "Mail",
  domain: { name: "Ether Mail", version: "1", chainId: 1, verifyingContract: `0x${"Cc".repeat(20)}` },
  message: {
    from: { name: "Cow", wallet: "0xCD2a3d9F938E13CD947Ec05AbC7FE734Df8DD826" },
    to: { name: "Bob", wallet: `0x${"bB".repeat(20)}` },
    contents: "Hello, Bob!",
  },
};

describe("EIP-712 typed data", () => {
  it("has the digest of EIP-712's example", () => {
    const digest = "0xbe609aee343fb3c4b28e1df9e632fca64fcfaede20f02e86244efddf30957bd2";
    expect(toHex(typedDataDigest(typedData.read(mail)))).toBe(digest);
    expect(toHex(typedDataDigest(typedData.read(JSON.stringify(mail))))).toBe(digest);
  });

  it("is refused if a value does not fit its type, or nests too deeply", () => {
    const digestOf = (message, types = {}) => {
      const given = { ...mail, types: { ...mail.types, ...types }, message: { ...mail.message, ...message } };
      return () => typedDataDigest(typedData.read(given));
    };
    expect(digestOf({ contents: 5 })).toThrow("5 is not a valid string");
    expect(digestOf({ from: { name: "Cow", wallet: "0x12" } })).toThrow("want 40 for address");
    expect(digestOf({ n: 256 }, { Mail: [{ name: "n", type: "uint8" }] })).toThrow("256 is not a valid uint8");
    expect(digestOf({ n: -128 }, { Mail: [{ name: "n", type: "int8" }] })).not.toThrow();
    const loop: { next?: unknown } = {};
    loop.next = loop;
    expect(digestOf(loop, { Mail: [{ name: "next", type: "Mail" }] })).toThrow("nests more than 32 deep");
  });
});

describe("accounts of this node", () => {
  it("sign transactions for this chain alone", async () => {
    const fields = { from, to, gas: "0x5208", nonce: "0x0", gasPrice: "0x3b9aca00" };
    const { raw } = await ask("eth_signTransaction", fields);
    const transaction = decodeTransaction(fromHex(raw));
    expect([transaction.chainId, toHex(transaction.sender)]).toEqual([1337n, from]);
    await expect(ask("eth_signTransaction", { from, to })).rejects.toThrow("gas not specified");
  });

  it.each(["eth_sendTransaction", "eth_signTransaction", "eth_fillTransaction"])(
    "refuse authorizations with a gas price in %s, rather than drop them",
    async (method) => {
      const authorizationList = [{ address: to, r: "0x1", s: "0x1" }];
      const fields = { from, to, gas: "0x20000", nonce: "0x9", gasPrice: "0x3b9aca00", authorizationList };
      await expect(ask(method, fields)).rejects.toThrow("both gasPrice and authorizationList specified");
    },
  );

  it("accept both data and input only if they are equal", async () => {
    const fill = (input) => ask("eth_fillTransaction", { from, to, data: "0x12", input });
    expect(await fill("0x12")).toMatchObject({ tx: { input: "0x12" } });
    await expect(fill("0x")).rejects.toThrow('both "data" and "input" are set and not equal');
  });

  it("resend a transaction with another gas price", async () => {
    const fields = { from, to, gas: "0x5208", nonce: "0x0", gasPrice: "0x3b9aca00" };
    await expect(ask("eth_resend", fields, "0x77359400")).rejects.toThrow(/^transaction 0x[0-9a-f]{64} not found$/);
    await ask("eth_sendTransaction", fields);
    const hash = await ask("eth_resend", fields, "0x77359400", "0x5300");
    expect(await ask("eth_getTransactionByHash", hash)).toMatchObject({ gasPrice: "0x77359400", gas: "0x5300" });
    expect(await ask("txpool_status")).toEqual({ pending: "0x1", queued: "0x0" });
  });

  it("sign messages whose signer can be recovered", async () => {
    const signature = await ask("personal_sign", "0x1234", from, "a password");
    expect(await ask("personal_ecRecover", "0x1234", signature)).toBe(from);
    expect(await ask("personal_ecRecover", "0x1235", signature)).not.toBe(from);
    await expect(ask("personal_ecRecover", "0x1234", "0x12")).rejects.toThrow("signature must be 65 bytes long");
  });
});

describe("a node without keys", () => {
  const refused = askerOf({});

  it.each([
    ["eth_sendTransaction", { from, to }],
    ["eth_signTransaction", { from, to }],
    ["eth_resend", { from, to }],
    ["eth_sign", from, "0x12"],
    ["eth_signTypedData_v4", from, mail],
    ["personal_sendTransaction", { from, to }, "a password"],
  ])("refuses %s with geth's messages", async (method, ...parameters) => {
    await expect(refused(method, ...parameters)).rejects.toMatchObject({ code: -32000, message: "unknown account" });
  });

  it("answers personal_* and miner_* methods as mezod does", async () => {
    expect(await refused("personal_listAccounts")).toEqual([]);
    expect(await refused("personal_unlockAccount", from, "a password", 30)).toBe(false);
    expect(await refused("miner_getHashrate")).toBe(0);
    await expect(refused("miner_start")).rejects.toThrow("unsupported rpc function: miner_start");
    await expect(refused("personal_newAccount", "a password")).rejects.toThrow("takes no keys over JSON-RPC");
  });
});

describe("a chain's custom methods", () => {
  it("can call every method that clients can", async () => {
    const own = askerOf({
      network: { peerCount: async () => 4, syncing: async () => undefined },
      methods: {
        own_cost: async ([call], ask) =>
          BigInt(await ask("eth_estimateGas", call)) * BigInt(await ask("eth_gasPrice")) > 0n,
      },
    });
    expect(await own("own_cost", { from, to })).toBe(true);
    expect(await own("net_peerCount")).toBe("0x4");
    await expect(own("own_other")).rejects.toMatchObject({ code: -32601 });
  });
});
