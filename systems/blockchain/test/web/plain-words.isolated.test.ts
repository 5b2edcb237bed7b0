/** What the pages say to people: about mistakes while they type, and about refusals of the API. */
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { ApiError, changesMade, isOutcomeUnknown, request } from "../../pages/src/api/client.ts";
import { satoshisOf } from "../../pages/src/parts/format.ts";
import { plain } from "../../pages/src/parts/plain.ts";
import { addressMistake, amountMistake, feeWarning } from "../../pages/src/wallet/mistakes.ts";
import { filledBy } from "../../pages/src/wallet/payment-request.ts";
import { startWeb, walletKey } from "./support/server.ts";

describe("validation of the payment form", () => {
  it.each([
    ["tb1qw508d6qejxtdg4y5r3zarvary0c5xw7kxpjzsx", "Bitcoin's test network"],
    ["BC1QW508D6QEJXTDG4Y5R3ZARVARY0C5XW7KV8F3T4", "Bitcoin's main network"],
    ["1BvBMSEYstWetqTFn5Au4m4GFg7xJaNVN2", "Bitcoin's main network"],
    ["cdev1qw508d6q", "a devnet"],
    ["bcrt1qw508 d6qejx", "only letters and digits"],
  ])("explains what is wrong with the address %s", (text, told) => {
    expect(addressMistake(text, "regtest")).toContain(told);
  });

  it("reports nothing for incomplete or valid input", () => {
    for (const text of ["", "b", "bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080", "mipcBbFg9gMiCh81Kj8tqqdgoZub1ZJRfn"])
      expect(addressMistake(text, "regtest")).toBeUndefined();
    for (const text of ["", "0", "0.", "0,0", "1.25", "2"]) expect(amountMistake(text, 2e8)).toBeUndefined();
  });

  it.each([
    ["2.00000001", "2 coins can be spent"],
    ["1.123456789", "8 digits"],
    ["one", "not an amount"],
    ["-1", "not an amount"],
  ])("explains what is wrong with the amount %s", (text, told) => {
    expect(amountMistake(text, 2e8)).toContain(told);
  });
});

describe("the payment form", () => {
  it("takes address, amount and note from a BIP 21 URI", () => {
    expect(filledBy("BITCOIN:bcrt1qabc?amount=0.5&message=Green%20tea")).toEqual({
      to: "bcrt1qabc",
      amount: "0.5",
      isAll: false,
      comment: "Green tea",
    });
    expect(filledBy("bitcoin:bcrt1qabc")).toEqual({ to: "bcrt1qabc" });
  });

  it.each(["amount=1,000", "amount=1&amount=2", "req-expires=1"])("refuses a BIP 21 URI with %s", (query) => {
    const to = `bitcoin:bcrt1qabc?${query}`;
    expect(filledBy(to)).toEqual({ to });
    expect(addressMistake(to, "regtest")).toContain("can't follow");
  });

  it("accepts an amount that begins or ends with the decimal point", () => {
    expect([".5", "5.", ".", ""].map(satoshisOf)).toEqual([5e7, 5e8, undefined, undefined]);
  });

  it("warns of a fee rate far above the estimate", () => {
    expect(feeWarning(50_000, 1)).toContain("50,000 times");
    expect([feeWarning(undefined, 1), feeWarning(200, 20)]).toEqual([undefined, undefined]);
  });
});

describe("a failed payment request in the web UI", () => {
  const pay = async (status: number, body: string) => {
    vi.stubGlobal("fetch", async () => new Response(body, { status }));
    onTestFinished(() => void vi.unstubAllGlobals());
    return request("/api/wallet/wallets/mine/payments", { method: "POST" }).catch((error: unknown) => error);
  };

  it.each([
    [504, "<h1>Gateway Timeout</h1>"],
    [201, '{"success":tr'],
    [500, '{"success":false,"data":null,"error":"something failed here"}'],
  ])("counts as possibly paid after an unclear response with status %i", async (status, body) => {
    expect(isOutcomeUnknown(await pay(status, body))).toBe(true);
  });

  it("makes the page reload its data after a network error", async () => {
    const before = changesMade();
    vi.stubGlobal("fetch", () => Promise.reject(new TypeError("network error")));
    onTestFinished(() => void vi.unstubAllGlobals());
    await expect(request("/api/wallet/wallets/mine/payments", { method: "POST" })).rejects.toSatisfy(isOutcomeUnknown);
    expect(changesMade()).toBe(before + 1);
  });

  it("counts as not paid if the node refused it", async () => {
    expect(isOutcomeUnknown(await pay(422, '{"success":false,"data":null,"error":"Insufficient funds"}'))).toBe(false);
    expect(isOutcomeUnknown(await pay(429, "slow down"))).toBe(false);
  });
});

describe("an API error in the web UI", () => {
  it.each([
    ["/api/v1/transactions/xyz", "not a transaction"],
    ["/api/v1/blockchain/blocks/xyz", "not a block"],
    ["/api/v1/blockchain/blocks/9999", "There is no such block"],
    ["/api/v1/wallet/xyz", "not an address"],
    ["/api/wallet/wallets/other", 'There is no wallet "other"'],
    ["/api/admin/peers", "for wallets only"],
  ])("for %s is shown in plain words", async (path, words) => {
    const web = await startWeb();
    const { status, body } = await web.get(path, { "X-API-Key": walletKey });
    expect(plain(new ApiError(status, body.error))).toContain(words);
  });
});
