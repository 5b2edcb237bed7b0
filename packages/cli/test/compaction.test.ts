import { expect, it } from "vitest";
import { compactionText } from "../src/commands/compact.ts";
import { compactMember } from "../src/connection/compaction.ts";
import { findSystem, systemNames } from "../src/deployment/systems.ts";

const outcome = { beforeBytes: 2 ** 30, afterBytes: 2 ** 28, durationMs: 1500 };
const copying = { id: "a", progress: { phase: "copying", rows: 1, totalRows: 4 } };

/** The last answer repeats. */
async function follow(answers: object[], timeoutMs = 60_000, isRemoved = false) {
  const lines: string[] = [];
  const ask = async () => {
    const answer = answers.length > 1 ? answers.shift() : answers[0];
    if (answer instanceof Error) throw answer;
    return answer as never;
  };
  const options = { timeoutMs, pollMs: 0, onProgress: (line) => lines.push(line), isRemoved: async () => isRemoved };
  return { ...(await compactMember({ ask }, options)), lines };
}

it("follows a member to the end, also past a lost answer", async () => {
  expect(await follow([{ id: "a" }, copying, new Error("reset"), { id: "a", outcome }])).toEqual({
    ...outcome,
    lines: ["25 % copied", "no answer (reset)"],
  });
});

it.each([
  ["can't be asked", [new Error("refused")], 60_000, "It could not be asked: refused."],
  ["restarts", [copying, {}], 60_000, "It has restarted meanwhile."],
  ["makes no progress", [copying], 0, "No progress for 0 s: 25 % copied."],
])("reports a failure for a member that %s", async (_, answers, timeoutMs, failure) => {
  expect(await follow(answers, timeoutMs)).toMatchObject({ failure: expect.stringContaining(failure) });
});

it.each([
  ["before its turn", [new Error("reset")]],
  ["while it compacts", [copying, new Error("reset")]],
])("does not wait for a member that is scaled away %s", async (_, answers) => {
  expect(await follow(answers, Infinity, true)).toEqual({ failure: "Its pod was removed meanwhile.", lines: [] });
});

it("names the members that were not compacted", () => {
  const text = compactionText([
    { name: "a-0", ...outcome },
    { name: "a-1", failure: "No room." },
  ]);
  expect(text).toMatch(/a-0 +1.0 GiB +256.0 MiB +1.5 s\n\nCompacted 1 of 2 .* 768.0 MiB.\n {2}a-1: No room.$/);
});

it("each system compacts, or says why not", async () => {
  for (const name of await systemNames())
    expect((await findSystem(name)).compact).toEqual(
      name === "kvstore" ? { port: "health" } : { refusal: expect.stringContaining(name) },
    );
});
