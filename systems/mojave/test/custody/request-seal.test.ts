import { addressOfKey } from "@coracle/evm";
import { expect, it } from "vitest";
import { parseRequest } from "../../src/custody/protocol.ts";
import { isFromPresentSequencers, sealRequest } from "../../src/custody/request-seal.ts";
import { withRotation, withTakeover } from "../../src/leader/key-history.ts";

const [oldKey, newKey, nextKey, id] = [1, 2, 3, 4].map((byte) => new Uint8Array(32).fill(byte));
const first = addressOfKey(oldKey);
const takeover = { first, account: addressOfKey(newKey), number: 1, id };
const taken = withTakeover(undefined, takeover, 5n);
const rotated = withRotation(taken, { account: addressOfKey(nextKey), firstHeight: 9n }, 7n, newKey);
const payout = { kind: "payout", numbers: [0], feeRate: 2, txid: "a".repeat(64) } as const;
const by = (key, keyHistory) => sealRequest(payout, 7n, { key, keyHistory });

it.each([
  ["the new key", true, by(newKey, taken), undefined],
  ["a later key, before its first commitment", true, by(nextKey, rotated), taken],
  ["a key that was rotated out", false, by(newKey, taken), rotated],
  ["the token alone", false, payout, undefined],
  ["the old key", false, by(oldKey, taken), taken],
  ["a made-up takeover", false, by(oldKey, withTakeover(taken, { ...takeover, account: first, number: 2 }, 6n)), taken],
  ["the seal of another transaction", false, { ...by(newKey, taken), txid: "b".repeat(64) }, taken],
])("after a takeover, a request with %s counts: %s", (_, counts, request, keyHistory) => {
  expect(isFromPresentSequencers(parseRequest(request), 7n, { first, takeover, keyHistory })).toBe(counts);
});
