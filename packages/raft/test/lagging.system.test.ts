import { poll } from "@coracle/testing";
import { expect, it, onTestFinished } from "vitest";
import { bytes, Group } from "./support/group.ts";
import { ListMachine } from "./support/machine.ts";

/** A group with a follower that talks to the leader, but whose state machine hangs. */
async function withHangingFollower() {
  const group = await Group.openSteady(3);
  let release = () => {};
  const released = new Promise<void>((resolve) => (release = resolve));
  onTestFinished(() => {
    release();
    return group.close();
  });
  class HangingMachine extends ListMachine {
    override apply(entries) {
      return released.then(() => super.apply(entries));
    }
  }
  const [number] = await group.followers();
  await group.crash(number);
  const timing = { electionMs: 5000, requestMs: 200 };
  const { raft } = await group.start(number, { stateMachine: new HangingMachine(), timing });
  await group.get(await group.leader()).raft.propose(bytes("a"));
  return { raft, member: await group.describe(number) };
}

/** The code with which the call fails once the member has found its leader. */
const failureOf = (call: () => Promise<void>) =>
  poll(
    () => call().catch(({ code }) => code),
    (code) => code !== "no-leader",
  );

it("a barrier fails after requestMs if its member does not apply the entries", async () => {
  const { raft } = await withHangingFollower();
  expect(await failureOf(() => raft.readBarrier())).toBe("lagging");
});

it("a change of members fails after requestMs if the asked member does not apply it", async () => {
  const { raft, member } = await withHangingFollower();
  const change = () => raft.changeMembers({ kind: "update", ...member, name: "renamed" });
  expect(await failureOf(change)).toBe("indeterminate");
});
