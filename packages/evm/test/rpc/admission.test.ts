import { beforeEach, expect, it, vi } from "vitest";
import { Admission } from "../../src/rpc/admission.ts";

beforeEach(() => {
  vi.useFakeTimers();
  return () => vi.useRealTimers();
});

const upTo = (count: number) => [...Array(count).keys()];

/** Sends numbered calls, which last until `settle`. An outcome is the call's number, or the code of its error. */
function starvedNode(count: number) {
  const options = { isStarved: vi.fn(() => true), onOverload: vi.fn() };
  const admission = new Admission(options);
  const started: number[] = [];
  const running: ((error?: object) => void)[] = [];
  const gone = new Set<number>();
  const call = (n: number) =>
    new Promise((resolve, reject) => {
      started.push(n);
      running.push((error) => (error ? reject(error) : resolve(n)));
    });
  const send = (n: number) =>
    admission
      .run(
        () => call(n),
        () => gone.has(n),
      )
      .catch(({ code }) => code);
  const settle = async (error?: object) => {
    for (const end of running.splice(0)) end(error);
    await vi.advanceTimersByTimeAsync(1);
  };
  return { ...options, started, gone, send, settle, outcomes: upTo(count).map(send) };
}

it("does nothing for clients that have left while they waited", async () => {
  const { started, gone, settle, outcomes } = starvedNode(35);
  gone.add(33);
  await settle();
  await settle();
  expect(started).toEqual([...upTo(33), 34]);
  expect(await Promise.all(outcomes)).toEqual([...upTo(33), -32005, 34]);
});

it("reports an overload only for a while after a client has left", async () => {
  const { gone, send, settle, onOverload } = starvedNode(100);
  expect(onOverload).not.toHaveBeenCalled();
  gone.add(0);
  await settle();
  void send(100);
  expect(onOverload).toHaveBeenCalledOnce();
  vi.advanceTimersByTime(20_000);
  void send(101);
  expect(onOverload).toHaveBeenCalledOnce();
});

it("frees the places of calls that fail", async () => {
  const { started, settle } = starvedNode(100);
  await settle({ code: -32000 });
  expect(started).toEqual(upTo(64));
});

it("has no limit once the node has CPU time again, and lets no call overtake", async () => {
  const { started, isStarved, send, settle } = starvedNode(100);
  isStarved.mockReturnValue(false);
  void send(100);
  await settle();
  expect(started).toEqual(upTo(101));
});

it("refuses at once what does not fit", async () => {
  expect(await starvedNode(4032).send(-1)).toBe(-32005);
});

it("refuses what has waited too long, and never runs it", async () => {
  const { started, settle, outcomes } = starvedNode(40);
  vi.advanceTimersByTime(8000);
  await settle();
  expect(new Set(await Promise.all(outcomes.slice(32)))).toEqual(new Set([-32005]));
  expect(started).toEqual(upTo(32));
});
