/**
 * Asks questions in the terminal without showing the answers. If stdin is not a terminal, reads one answer per line.
 */
import { createInterface } from "node:readline";
import { Writable } from "node:stream";
import { writeErr } from "@coracle/base/terminal";
import { MezoError } from "../errors.ts";
import type { Prompter } from "./shared.ts";

const nullOutput = (): Writable => new Writable({ write: (_chunk, _encoding, done) => done() });

/**
 * Calls `work` with a prompter. Closes stdin afterwards even if there is more input, for example from `yes PASSWORD |
 * mezod ...`.
 */
export async function withPrompter<T>(work: (prompter: Prompter) => Promise<T>): Promise<T> {
  const terminal = process.stdin.isTTY === true;
  const reader = createInterface({ input: process.stdin, output: nullOutput(), terminal });
  const lines = reader[Symbol.asyncIterator]();
  reader.on("SIGINT", () => process.exit(130));
  const prompt = async (question: string): Promise<string> => {
    if (terminal) writeErr(`${question}: `);
    const { value, done } = await lines.next();
    if (terminal) writeErr("\n");
    if (done) throw new MezoError("usage", `${question}: stdin ended before an answer came`);
    return value;
  };
  try {
    return await work({ prompt });
  } finally {
    reader.close();
    process.stdin.destroy();
  }
}
