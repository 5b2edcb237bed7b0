/** Ticks come less often while nothing is under way, and at their usual pace as soon as something is. */
import { describe, expect, it } from "vitest";
import { Ticker } from "../src/driver/ticker.ts";
import { DEFAULT_TIMING } from "../src/options.ts";
import { Stepper } from "./support/core.ts";

const { heartbeatMs } = DEFAULT_TIMING;
const tickDelayOf = ({ core, now, termLeftMs }) => core.tickDelayMs({ now, termLeftMs });

describe("a replica", () => {
  it("ticks less often while it hears its primary and has applied everything", () => {
    const node = new Stepper({ applied: 10 });
    expect(tickDelayOf(node)).toBe(0);
    node.probe("b", 5);
    expect(tickDelayOf(node)).toBe(2 * heartbeatMs);
    node.now += heartbeatMs * 1.5;
    expect(tickDelayOf(node)).toBe(0);
    node.heartbeat("b", 5, { commit: 10 });
    expect(tickDelayOf(node)).toBe(2 * heartbeatMs);
    node.append("b", 5, { epoch: 4, index: 10 }, 1);
    expect(tickDelayOf(node)).toBe(0);
  });

  it("ticks at the normal rate once it has won a term but must wait out its promise to the old primary", () => {
    const node = new Stepper({ applied: 10, config: { fastFailover: true } });
    node.probe("b", 5);
    node.heartbeat("b", 5, { until: node.now + 800 });
    expect(tickDelayOf(node)).toBe(2 * heartbeatMs);
    node.lead(6, ["a", "b"]);
    expect([node.core.isLeading, tickDelayOf(node)]).toEqual([false, 0]);
  });
});

describe("a primary", () => {
  function leading(timing = DEFAULT_TIMING) {
    const node = new Stepper({ config: { timing } });
    node.lead(5, ["a", "b"]);
    node.step({ type: "durable", index: 11 });
    for (const id of ["b", "c"]) {
      node.connect(id, 5);
      node.ack(id, 5, 11);
    }
    node.now += 2 * timing.heartbeatMs;
    node.step({ type: "tick" });
    for (const id of ["b", "c"]) node.ack(id, 5, 11);
    return node;
  }

  it("skips ticks until the next heartbeat while all replicas are caught up, but not beyond its term", () => {
    const node = leading();
    expect(tickDelayOf(node)).toBe(heartbeatMs);
    node.now += 100;
    expect(tickDelayOf(node)).toBe(heartbeatMs - 100);
    node.termLeftMs = 20;
    expect(tickDelayOf(node)).toBe(20);
  });

  it("sends idle heartbeats to all replicas at once, also to one that joined in between", () => {
    const node = leading();
    const heartbeatsAfter = (ms: number) => {
      node.now += ms;
      return node.step({ type: "tick" }).sends.filter(({ message }) => message.type === "heartbeat").length;
    };
    node.step({ type: "peers", ids: ["b", "c", "d"] });
    node.connect("d", 5);
    node.ack("d", 5, 11);
    expect([0.5, 0.5, 0.5].map((share) => heartbeatsAfter(share * heartbeatMs))).toEqual([3, 0, 3]);
  });

  // A replica's data counts as up to two heartbeats old. So it is fresh enough for reads even while nothing is written.
  it.each([
    [20, 40],
    [100, 200],
    [250, 250],
    [1000, 1000],
  ])("with heartbeats every %d ms sends them every %d ms while idle", (ms, idleMs) => {
    const node = leading({ ...DEFAULT_TIMING, heartbeatMs: ms });
    const isSent = (now) => {
      node.now = now;
      return node.step({ type: "tick" }).sends.some(({ message }) => message.type === "heartbeat");
    };
    const sentAt = node.now;
    expect(tickDelayOf(node)).toBe(idleMs);
    expect([isSent(sentAt + idleMs * 0.8), isSent(sentAt + idleMs)]).toEqual([false, true]);
  });

  it.each([
    ["a write is under way", { type: "propose", count: 1 }],
    ["a replica is gone", { type: "peer-down", id: "c" }],
    ["a switchover has begun", { type: "handover", to: "b" }],
  ])("ticks at the normal rate if %s", (_, input) => {
    const node = leading();
    node.step(input);
    expect(tickDelayOf(node)).toBe(0);
  });

  it.each([
    ["a replica misses a heartbeat", { now: 1000 + heartbeatMs * 5 }],
    ["its term is over", { termLeftMs: 0 }],
  ])("ticks at the normal rate if %s", (_, change) => expect(tickDelayOf(Object.assign(leading(), change))).toBe(0));
});

it("the tick timer cuts an idle interval short on a proposal or a peer's status report, and ends on stop", () => {
  const [proposal, heartbeat, report] = [
    { type: "propose", count: 1 },
    { type: "message", from: "b", message: { type: "heartbeat" } },
    { type: "message", from: "b", message: { type: "report" } },
  ];
  const waits = [];
  const timer = { due: undefined };
  const after = (ms, task) => {
    waits.push(ms);
    timer.due = task;
    return () => {
      timer.due = undefined;
    };
  };
  let ticks = 0;
  const ticker = new Ticker(
    { clock: { after }, timing: { tickMs: 50 } },
    { tick: () => void ticks++, tickDelayMs: () => (ticks < 3 ? 200 : 0) },
  );
  const stop = ticker.start();
  ticker.onInput(proposal);
  timer.due();
  ticker.onInput(heartbeat);
  ticker.onInput(proposal);
  ticker.onInput(proposal);
  timer.due();
  ticker.onInput(report);
  timer.due();
  expect([ticks, waits]).toEqual([3, [50, 200, 50, 200, 50, 50]]);
  stop();
  ticker.onInput(proposal);
  expect(timer.due).toBeUndefined();
});
