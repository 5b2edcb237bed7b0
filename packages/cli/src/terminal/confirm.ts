import { escapeControls } from "@coracle/base/quote";

/** Asks the user to type "yes". Resolves with false if there is no terminal to ask on. */
export async function isConfirmed(question: string): Promise<boolean> {
  if (!process.stdin.isTTY) return false;
  const { createInterface } = await import("node:readline/promises");
  const questions = createInterface({ input: process.stdin, output: process.stderr });
  const answer = await questions.question(`${escapeControls(question)} Type yes: `);
  questions.close();
  return answer.trim() === "yes";
}
