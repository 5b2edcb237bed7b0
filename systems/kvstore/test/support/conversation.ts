/** Sends the same conversation to kvstore and to a real Redis. */
import { flat, framesIn } from "./frames.ts";
import { resp, talk } from "./raw.ts";

export type Words = readonly string[];

/** Resolves with the answers as text, in order. */
export async function send(port: number, ...commands: Words[]): Promise<string[]> {
  const text = await talk(port, Buffer.concat([...commands, ["quit"]].map((words) => resp(...words))));
  return framesIn(text).slice(0, -1).map(flat);
}

/** Splits lines such as `set a "b c"` into words. */
export const wordsOf = (line: string): Words =>
  [...line.matchAll(/"([^"]*)"|(\S+)/g)].map(([, quoted, plain]) => quoted ?? plain ?? "");

/** Puts each command before its answer, so that a failing test shows both. */
export const received = (commands: readonly Words[], answers: readonly string[]): string[] =>
  commands.map((words, i) => `${words.join(" ")} -> ${answers[i]}`);
