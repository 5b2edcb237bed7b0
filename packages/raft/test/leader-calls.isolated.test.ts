import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { LeaderCalls } from "../src/driver/leader-calls.ts";
import { Peers } from "../src/driver/peers.ts";
import { RaftError } from "../src/errors.ts";
import { Cores, membershipOf } from "./support/cores.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const never = () => new Promise(() => {});

/** The calls of a member whose requests nobody answers. */
function callsOf(group: Cores, id: string, waitFor = never) {
  const stepper = { submit: (input, done) => done(group.step(id, input)) };
  const endpoint = { isConnected: () => true, request: never };
  return new LeaderCalls({ core: group.get(id), stepper, endpoint, applier: { waitFor } }, 5000);
}

it("calls before and after a stop leave no timer", async () => {
  const calls = callsOf(new Cores("abc"), "a");
  const before = calls.transfer(undefined);
  calls.end(new RaftError("stopped", "stopped"));
  await expect(before).rejects.toMatchObject({ code: "stopped" });
  await expect(calls.transfer(undefined)).rejects.toMatchObject({ code: "stopped" });
  expect(vi.getTimerCount()).toBe(0);
});

it("a read stops waiting for a silent leader as soon as another one leads", async () => {
  const group = new Cores("abc");
  group.elect("a");
  const calls = callsOf(group, "c");
  const failed = vi.fn();
  calls.readIndex().catch(({ code }) => failed(code));
  group.say("b", "c", { type: "heartbeat", term: 3, commit: 0, round: 0 });
  calls.onStatusChanged();
  await vi.advanceTimersByTimeAsync(0);
  expect(failed).toHaveBeenCalledWith("no-leader");
});

it.each([
  ["no-leader", 3],
  ["indeterminate", 9],
])("a change at index 3 fails with %s if another leader's snapshot at %i replaces it", async (code, index) => {
  const group = new Cores("abc");
  group.elect("a");
  const meta = { index, term: 3, membership: membershipOf("abc") };
  const calls = callsOf(group, "a", async () => group.step("a", { type: "snapshot", from: "b", term: 3, meta }));
  await expect(calls.changeAsLeader({ kind: "remove", id: "c" })).rejects.toMatchObject({ code });
});

it("a call whose signal is already aborted does not wait for a leader", async () => {
  const failed = vi.fn();
  callsOf(new Cores("abc"), "a")
    .transfer(undefined, AbortSignal.abort())
    .catch(({ code }) => failed(code));
  await vi.advanceTimersByTimeAsync(0);
  expect(failed).toHaveBeenCalledWith("no-leader");
});

it("each removed member stays connected for a second, whatever changes follow", () => {
  const setPeers = vi.fn();
  const peers = new Peers("a", { setPeers });
  const connected = ["abcd", "abc", "a", "ab", "ab"].map((ids) => {
    peers.set([...ids].map((id) => ({ id, address: `${id}:1` })));
    vi.advanceTimersByTime(400);
    return setPeers.mock.lastCall?.[0]
      .map(({ id }) => id)
      .sort()
      .join("");
  });
  expect(connected).toEqual(["bcd", "bcd", "bcd", "bc", "b"]);
  peers.set([]);
  peers.stop();
  expect(vi.getTimerCount()).toBe(0);
});
