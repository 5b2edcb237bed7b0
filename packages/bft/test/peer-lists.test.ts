import { expect, it } from "vitest";
import { PeerLists, REPEAT_TICKS } from "../src/driver/peer-lists.ts";

const [sender, first, second] = ["aa", "bb", "cc"].map((byte) => byte.repeat(20));
const connected = [sender, first, second];
const listOf = (...ids: string[]) => Buffer.from(new PeerLists().listToSend(ids));

it("a sender reaches all peers only if each of them lists it, whatever the sender itself lists", () => {
  const lists = new PeerLists();
  lists.onList(sender, listOf(first, second));
  lists.onList(first, listOf(second, sender));
  expect(lists.reachesAll(sender, connected)).toBe(false);
  lists.onList(second, listOf(sender));
  expect(lists.reachesAll(sender, connected)).toBe(true);
  lists.onList(second, listOf(first));
  expect(lists.reachesAll(sender, connected)).toBe(false);
});

it("a peer's list is forgotten when it connects again", () => {
  const lists = new PeerLists();
  lists.onList(first, listOf(sender));
  expect(lists.reachesAll(sender, [sender, first])).toBe(true);
  lists.onConnectionChange(first);
  expect(lists.reachesAll(sender, [sender, first])).toBe(false);
});

it("a node sends its peer list at the first tick after a change, and repeats it periodically", () => {
  const lists = new PeerLists();
  const sendingTicks = (count: number) => [...Array(count).keys()].filter(() => lists.listToSend(connected));
  expect(sendingTicks(REPEAT_TICKS + 2)).toEqual([0, REPEAT_TICKS]);
  lists.onConnectionChange(first);
  lists.onConnectionChange(second);
  expect(sendingTicks(3)).toEqual([0]);
});

it("a truncated or oversized peer list is refused, and a node never sends an oversized one", () => {
  const lists = new PeerLists();
  for (const bytes of [21, 257 * 20]) expect(() => lists.onList(first, Buffer.alloc(bytes))).toThrow("malformed");
  lists.onList(first, listOf(...Array(300).fill(sender)));
  expect(lists.reachesAll(sender, [first])).toBe(true);
});
