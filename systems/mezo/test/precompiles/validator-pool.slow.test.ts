import { keccak256, toHex } from "@coracle/evm";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { mayJoin, mayLeave, timeoutBlocksOf } from "../../src/precompiles/validator-pool/liveness.ts";
import { validatorPool as pool } from "../../src/precompiles/validator-pool/pool.ts";
import { accounts, inputOf, publicKeyOf, TestChain } from "./chain.ts";

const [owner, second, third, fourth, applicant, stranger] = [0, 1, 2, 3, 4, 5] as const;
const texts = { moniker: "x", identity: "", website: "", securityContact: "", details: "" };

let chain: TestChain;
beforeAll(async () => {
  chain = await TestChain.open(4);
}, 180_000);
afterAll(() => chain.close());

/** Returns the names of the resulting events, or the reason for the refusal. */
async function attempt(sender, method, ...values): Promise<string> {
  const input = inputOf(pool, method, ...values);
  const refusal = await chain.call(sender, pool.address, input).then(
    () => undefined,
    (error: Error) => error.message,
  );
  const { status, logs } = chain.send(sender, pool.address, input);
  expect(status).toBe(refusal === undefined ? 1 : 0);
  return refusal ?? logs.map(({ topics }) => events[toHex(topics[0]!)] ?? toHex(topics[0]!)).join();
}

/** Names of events by topic, as in mezod's IValidatorPool. */
const events: Readonly<Record<string, string>> = Object.fromEntries(
  [
    "ApplicationSubmitted(address,bytes32,(string,string,string,string,string))",
    ...["ApplicationApproved", "ValidatorJoined", "ValidatorKicked", "ValidatorLeft"].map((name) => `${name}(address)`),
    "ApplicationsCleaned()",
    ...["OwnershipTransferStarted", "OwnershipTransferred"].map((name) => `${name}(address,address)`),
    ...["PrivilegeAdded", "PrivilegeRemoved"].map((name) => `${name}(address,uint8)`),
  ].map((signature) => [toHex(keccak256(Buffer.from(signature))), signature.split("(")[0]]),
);
const members = async () => ((await chain.view(pool, "validators"))[0] as Uint8Array[]).map(toHex);

describe("the validator pool", () => {
  it("accepts applications with a valid, unused key and a description that is not too long", async () => {
    const key = publicKeyOf(applicant);
    const submit = (sender, publicKey, moniker = "x") =>
      attempt(sender, "submitApplication", publicKey, { ...texts, moniker });
    expect(await submit(applicant, new Uint8Array(32).fill(255))).toContain("no public key of Ed25519");
    expect(await submit(applicant, key, "x".repeat(101))).toContain("has 101 bytes");
    expect(await submit(applicant, publicKeyOf(second))).toContain("is a validator already");
    expect(await submit(second, key)).toContain("is a validator already");
    expect(await submit(applicant, key)).toBe("ApplicationSubmitted");
    expect(await submit(stranger, key)).toContain("has applied already");
    expect(await chain.view(pool, "applications")).toEqual([[accounts[applicant]]]);
    expect(await attempt(owner, "cleanupApplications")).toBe("ApplicationsCleaned");
    expect(await chain.view(pool, "applications")).toEqual([[]]);
    expect(await submit(applicant, key)).toBe("ApplicationSubmitted");
  });

  it("obeys only its owner, and transfers ownership in two steps", async () => {
    for (const [method, ...values] of [
      ["approveApplication", accounts[applicant]],
      ["kick", accounts[third]],
      ["cleanupApplications"],
      ["transferOwnership", accounts[stranger]],
      ["addPrivilege", [accounts[third]], 1n],
      ["removePrivilege", [accounts[third]], 1n],
    ])
      expect(await attempt(stranger, method, ...values)).toContain("only the pool's owner");
    expect(await attempt(stranger, "acceptOwnership")).toContain("only the account that the owner has named");
    expect(await attempt(owner, "transferOwnership", accounts[stranger])).toBe("OwnershipTransferStarted");
    expect(await chain.view(pool, "owner")).toEqual([accounts[owner]]);
    expect(await attempt(stranger, "acceptOwnership")).toBe("OwnershipTransferred");
    expect(await chain.view(pool, "owner")).toEqual([accounts[stranger]]);
    expect(await attempt(stranger, "transferOwnership", accounts[owner])).toBe("OwnershipTransferStarted");
    expect(await attempt(owner, "acceptOwnership")).toBe("OwnershipTransferred");
  });

  it("grants and revokes the bridge privilege for all named validators or for none", async () => {
    const bridging = async () => (await chain.view(pool, "validatorsByPrivilege", 1n))[0];
    expect(await bridging()).toHaveLength(4);
    const both = [accounts[second], accounts[third]];
    expect(await attempt(owner, "removePrivilege", both, 1n)).toBe("PrivilegeRemoved,PrivilegeRemoved");
    expect(await attempt(owner, "removePrivilege", [accounts[fourth], accounts[third]], 1n)).toContain("does not have");
    expect(await bridging()).toHaveLength(2);
    expect(await attempt(owner, "addPrivilege", [accounts[applicant]], 1n)).toContain("is no validator");
    expect(await attempt(owner, "addPrivilege", both, 2n)).toContain("no privilege 2");
    expect(await attempt(owner, "addPrivilege", both, 1n)).toBe("PrivilegeAdded,PrivilegeAdded");
  });

  it("refuses changes that would leave too few live validators to make blocks", async () => {
    const approve = () => attempt(owner, "approveApplication", accounts[applicant]);
    // Only three of the four validators make blocks.
    for (let block = 0; block <= timeoutBlocksOf(4); block++) chain.mine([owner, second, third][block % 3]);
    expect(await approve()).toContain("3 of 4 validators have made a block lately");
    expect(await attempt(third, "leave")).toContain("the chain would stand still");
    expect(await attempt(owner, "kick", accounts[fourth])).toBe("ValidatorKicked");
    expect(await approve()).toBe("ApplicationApproved,ValidatorJoined");
    // The new validator counts only after it has made a block.
    expect(await attempt(third, "leave")).toContain("only 3 of 4");
    chain.mine(applicant);
    expect(await attempt(third, "leave")).toBe("ValidatorLeft");
    expect(await members()).toEqual([owner, second, applicant].map((index) => toHex(accounts[index]!)).sort());
    expect(await chain.view(pool, "validatorsByPrivilege", 1n)).toEqual([
      [accounts[owner], accounts[second]].sort(Buffer.compare),
    ]);
  });
});

describe("a validator set change", () => {
  it("is allowed only if more than two thirds would still be live", () => {
    expect(mayJoin({ all: 1, working: 1 })).toBe(true);
    expect(mayJoin({ all: 2, working: 1 })).toBe(false);
    expect(mayJoin({ all: 5, working: 4 })).toBe(false);
    expect(mayJoin({ all: 6, working: 5 })).toBe(true);
    expect(mayLeave({ all: 1, working: 1 }, true)).toBe(false);
    expect(mayLeave({ all: 2, working: 2 }, true)).toBe(true);
    expect(mayLeave({ all: 4, working: 3 }, true)).toBe(false);
    expect(mayLeave({ all: 4, working: 3 }, false)).toBe(true);
  });
});
