import { expect, it, onTestFinished, vi } from "vitest";
import { regtest } from "../../src/consensus/params.ts";
import { Keychain } from "../../src/wallet/keys/keychain.ts";

const DAY_SECONDS = 86_400;

it("a wallet that is unlocked for longer than setTimeout's limit of 25 days locks only at the end", async () => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "Date"] });
  onTestFinished(() => void vi.useRealTimers());
  const options = {
    network: regtest.name,
    coinType: regtest.coinType,
    versions: { public: regtest.base58.extPublic, private: regtest.base58.extPrivate },
    now: () => Date.now(),
    cost: { n: 2, r: 1, p: 1 },
  };
  const secret = { entropy: Buffer.alloc(16, 1), extension: "", passphrase: "secret" };
  const keychain = await Keychain.load(await Keychain.create(secret, options), options);
  const lock = vi.spyOn(keychain, "lock");

  await keychain.unlock("secret", 60 * DAY_SECONDS);
  vi.advanceTimersByTime(59 * DAY_SECONDS * 1000);
  expect(keychain.isOpen).toBe(true);

  vi.advanceTimersByTime(DAY_SECONDS * 1000);
  expect(keychain.isOpen).toBe(false);
  expect(lock).toHaveBeenCalledOnce();
});
