import { expect, it } from "vitest";
import { readiness } from "../../src/sequencer/health.ts";

const judge = (status: object, backlog = 0) => {
  const log = { status: () => ({ role: "replica", primary: "a", staleMs: 0, ...status }) };
  return readiness({ id: "b", log, state: { backlog } } as never)();
};

it("a standby sequencer is ready once it could take over", () => {
  expect(judge({ inSync: ["a"] })).toBe("not in sync with a yet");
  expect(judge({ inSync: ["a", "b"] })).toBeUndefined();
  expect(judge({ inSync: ["a", "b"], staleMs: 11_000 })).toBe("behind a: last in step 11 s ago");
  expect(judge({ inSync: ["a"], role: "primary" })).toBeUndefined();
});
