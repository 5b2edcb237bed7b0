import { readFileSync } from "node:fs";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { MemberRecord } from "../../src/membership/member-record.ts";
import { PodLocations } from "../../src/membership/pod-locations.ts";

it("a pod persists its Paxos promise, vote or cluster before it answers a bootstrap request", async () => {
  const dir = await mkdtemp(join(tmpdir(), "whitewater-record-"));
  onTestFinished(() => rm(dir, { recursive: true }));
  const self = { name: "pod-0", address: "pod-0:2380" };
  const member = await MemberRecord.open({ ...self, dir, size: 2, locations: new PodLocations(self, () => []) });
  const from = { id: "00000000000000b2", name: "pod-1", address: "pod-1:2380" };
  const ballot = { round: 1, disk: from.id };
  const vote = { ballot, roster: { clusterId: "00000000000000c1", seats: [member.identity, from] } };
  for (const [ask, expected] of [
    [{ kind: "prepare", ballot }, { promised: ballot }],
    [{ kind: "accept", vote }, { accepted: vote }],
    [{ kind: "form", vote }, { cluster: vote.roster }],
  ] as const) {
    expect(await member.answer({ from, ask })).toMatchObject(expected);
    expect(JSON.parse(readFileSync(join(dir, "membership.json"), "utf8"))).toMatchObject(expected);
  }
});
