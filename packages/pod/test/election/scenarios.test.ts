import { expect, test } from "vitest";
import { createElection } from "../../src/election/election.ts";
import { electionTiming } from "../../src/election/timing.ts";
import type { Election, Term } from "../../src/election/types.ts";
import { seeded } from "./random.ts";
import { LeaseServer, Process, World } from "./world.ts";

const timing = electionTiming(15_000);

/** Pods on a healthy network, in true time. */
function setup(names: readonly string[]) {
  const world = new World(seeded(7));
  const server = new LeaseServer(world, () => undefined);
  const pods = names.map((name) => {
    const process = new Process(world);
    const identity = { name, incarnation: name };
    const access = server.accessFor(process);
    const election = createElection({ access, identity, timing, clock: process.clock, random: world.random });
    const terms: Term[] = [];
    election.subscribe(({ term }) => {
      if (term && term !== terms.at(-1)) terms.push(term);
    });
    return { name, process, election, terms };
  });
  const run = (ms: number) => world.runUntil(world.now + ms, () => undefined);
  const leader = () => pods.find(({ election }) => election.term?.isValid());
  /** The true time in milliseconds until `condition` holds. */
  const timeUntil = async (condition: () => boolean): Promise<number> => {
    const from = world.now;
    for (let step = 0; !condition() && step < 60_000; step++) await run(1);
    expect(condition()).toBe(true);
    return world.now - from;
  };
  return { world, server, pods, run, leader, timeUntil };
}

const startAll = (pods: readonly { readonly election: Election }[]) =>
  Promise.all(pods.map(({ election }) => election.start()));

test("the leader keeps its term while another client keeps updating the Lease object", async () => {
  const { server, pods, run } = setup(["a"]);
  await startAll(pods);
  for (let times = 0; times < 600; times++) {
    server.touch();
    await run(100);
  }
  expect(pods[0]?.terms).toHaveLength(1);
  expect(pods[0]?.terms[0]?.isValid()).toBe(true);
});

test("the leader survives an API outage shorter than the renew deadline", async () => {
  const { server, pods, run, leader } = setup(["a", "b"]);
  await startAll(pods);
  await run(5_000);
  const before = leader();
  server.isAway = true;
  await run(6_000);
  server.isAway = false;
  await run(20_000);
  expect(leader()).toBe(before);
  expect(before?.terms).toHaveLength(1);
});

test("an API outage past the renew deadline ends the term, and a leader is elected only afterwards", async () => {
  const { server, pods, run, leader } = setup(["a", "b"]);
  await startAll(pods);
  await run(5_000);
  const before = leader()?.terms[0];
  server.isAway = true;
  await run(60_000);
  expect(before?.signal.aborted).toBe(true);
  expect(leader()).toBeUndefined();
  server.isAway = false;
  await run(30_000);
  expect(leader()?.terms.at(-1)?.epoch).toBe(2);
});

test("a dead leader is replaced within the lease duration plus retries, and not earlier", async () => {
  const { pods, run, leader, timeUntil, server } = setup(["a", "b", "c"]);
  await startAll(pods);
  await run(5_000);
  leader()?.process.kill();
  const dead = pods.find(({ process }) => !process.isAlive);
  const renewals = server.lease?.spec?.renewTime;
  const took = await timeUntil(() => pods.some(({ process, election }) => process.isAlive && election.term?.isValid()));
  expect(dead?.name).not.toBe(server.lease?.spec?.holderIdentity);
  expect(renewals).not.toBe(server.lease?.spec?.renewTime);
  expect(took).toBeGreaterThan((timing.leaseDurationMs - timing.retryPeriodMs * 1.2) / 1.1);
  expect(took).toBeLessThan((timing.leaseDurationMs + timing.retryPeriodMs) / 0.9 + 100);
});

test("a leader that stops right after it steps down still names its successor", async () => {
  const { pods, run, server, timeUntil } = setup(["a"]);
  await startAll(pods);
  await run(5_000);
  void pods[0]?.election.stepDown("a switchover", "b");
  void pods[0]?.election.stop();
  await timeUntil(() => !server.lease?.spec?.holderIdentity);
  expect(server.lease?.metadata?.annotations).toMatchObject({ "coracle.dev/hand-to": "b" });
});

test("a leader that stops gracefully is replaced well within one retry period", async () => {
  const { pods, run, leader, timeUntil } = setup(["a", "b", "c"]);
  await startAll(pods);
  await run(5_000);
  const old = leader();
  void old?.election.stop();
  expect(old?.terms[0]?.signal.aborted).toBe(true);
  const took = await timeUntil(() => leader() !== undefined && leader() !== old);
  expect(took).toBeLessThan(timing.retryPeriodMs / 10);
});

test("a process that was paused finds its term expired at its first check, and stops acting on it", async () => {
  const { pods, run, leader } = setup(["a", "b"]);
  await startAll(pods);
  await run(5_000);
  const old = leader();
  const term = old?.terms[0];
  old?.process.pause();
  await run(40_000);
  expect(term?.signal.aborted).toBe(false);
  expect(term?.isValid()).toBe(false);
  expect(term?.signal.aborted).toBe(true);
  old?.process.resume();
  await run(20_000);
  expect(leader()).toBeDefined();
  expect(leader()?.name).not.toBe(old?.name);
  expect(term?.isValid()).toBe(false);
});

test("a candidate that calls yieldFor does not take the Lease until that time is over", async () => {
  const { pods, run, leader } = setup(["a"]);
  pods[0]?.election.yieldFor(20_000);
  await startAll(pods);
  await run(18_000 / 1.1);
  expect(leader()).toBeUndefined();
  await run(20_000);
  expect(leader()?.name).toBe("a");
});

test("a leader whose Lease is restored from an older copy rewrites it, and keeps its term", async () => {
  const { server, pods, run, leader } = setup(["a", "b", "c"]);
  await startAll(pods);
  await run(5_000);
  const first = leader();
  const copies = [server.lease];
  void first?.election.stop();
  await run(5_000);
  const holder = leader();
  copies.push(server.lease);
  void holder?.election.annotate(() => ({ note: "new" }));
  await run(100);
  for (const copy of copies) {
    if (copy) server.putBack(copy);
    await run(5_000);
    expect(server.lease?.metadata?.annotations?.note).toBe("new");
    expect(server.lease?.spec).toMatchObject({ holderIdentity: holder?.name, leaseTransitions: 1 });
  }
  await run(60_000);
  expect(pods.flatMap(({ terms }) => terms)).toHaveLength(2);
});

test("an annotation without retries is given up at the first failed request, and others are not", async () => {
  const { server, pods, run, leader } = setup(["a"]);
  await startAll(pods);
  await run(5_000);
  const outcomes = {};
  server.isRefusing = true;
  for (const [name, retries] of Object.entries({ patient: true, hurried: false }))
    leader()
      .election.annotate(() => ({ [name]: "yes" }), { retries })
      .then(() => "written", String)
      .then((outcome) => Object.assign(outcomes, { [name]: outcome }));
  await new Promise(setImmediate);
  await run(50);
  expect(outcomes).toEqual({ hurried: expect.stringContaining("Unauthorized") });
  server.isRefusing = false;
  await run(5_000);
  expect([outcomes.patient, server.written.has("hurried")]).toEqual(["written", false]);
});

test("takeEarly replaces a dead leader within 200 ms, but only on a pod whose rules allow it", async () => {
  const { pods, run, leader, timeUntil } = setup(["a", "b", "c"]);
  await startAll(pods);
  await run(5_000);
  const old = leader();
  old?.process.kill();
  const [next, other] = pods.filter((pod) => pod !== old);
  await run(1_000);
  expect(leader()).toBe(old);
  other?.election.takeEarly({ mayTake: () => false, isUndisputed: () => true });
  next?.election.takeEarly({ mayTake: ({ holder }) => holder === old?.name, isUndisputed: () => true });
  const took = await timeUntil(() => next?.election.term?.isValid() === true);
  expect(took).toBeLessThan(200);
  expect(other?.terms).toHaveLength(0);
});

test("a Lease restored from an older copy ends the term if another pod may have taken over meanwhile", async () => {
  const { server, pods, run, leader } = setup(["a"]);
  await startAll(pods);
  await run(5_000);
  const copy = server.lease;
  await run(5_000);
  expect(leader()?.name).toBe("a");
  leader()?.election.takeEarly({ mayTake: () => false, isUndisputed: () => false });
  if (copy) server.putBack(copy);
  await run(5_000);
  expect(leader()).toBeUndefined();
});
