import { expect } from "vitest";
import { runProgram } from "../../src/cli/program.ts";

/** Runs a command in this process, and gives these answers to its prompts. Resolves with what it printed. */
export async function runMezod(args, answers = []): Promise<string> {
  const lines = [];
  const left = [...answers];
  const print = (line) => void lines.push(line);
  const withPrompter = (work) => work({ prompt: async () => left.shift() });
  expect(await runProgram(args, { print, note: () => {}, withPrompter })).toBe(0);
  return lines.join("\n");
}
