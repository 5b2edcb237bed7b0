/**
 * Reads lines from standard input. At a terminal it asks for each line and does not show what is typed, since
 * passphrases and mnemonics are read this way.
 */
import { createInterface } from "node:readline";
import { Writable } from "node:stream";
import { BlockchainError } from "../errors.ts";

export interface InputStreams {
  readonly input: NodeJS.ReadableStream & { readonly isTTY?: boolean };
  /** Where the questions are printed. */
  readonly output: { write(text: string): unknown };
}

export interface StandardInput {
  readonly isTerminal: boolean;
  /** Asks for one line. Rejects with BlockchainError `config` if the input has ended. */
  line(label: string): Promise<string>;
  /** All remaining lines, until the end of the input (Ctrl-D). */
  rest(label: string): Promise<readonly string[]>;
  close(): void;
}

/** Discards everything that readline would echo. */
const nullOutput = (): Writable => new Writable({ write: (_chunk, _encoding, done) => done() });

/** Reads nothing until the first call of `line` or `rest`. */
export function standardInput({ input, output }: InputStreams): StandardInput {
  const isTerminal = input.isTTY === true;
  let open: { readonly close: () => void; readonly lines: AsyncIterator<string> } | undefined;
  const lines = (): AsyncIterator<string> => {
    if (open) return open.lines;
    const reader = createInterface({ input, output: nullOutput(), terminal: isTerminal, historySize: 0 });
    open = { close: () => reader.close(), lines: reader[Symbol.asyncIterator]() };
    return open.lines;
  };
  const prompt = (label: string): void => {
    if (!isTerminal) return;
    // Start reading before asking, so that nothing typed after the question is shown.
    lines();
    output.write(`${label}> `);
  };
  const next = async (): Promise<string | undefined> => {
    const { done, value } = await lines().next();
    if (isTerminal) output.write("\n");
    return done ? undefined : value;
  };
  return {
    isTerminal,
    async line(label) {
      prompt(label);
      const line = await next();
      if (line !== undefined) return line;
      throw new BlockchainError("config", `no ${label} came on standard input; in a pod, use kubectl exec -i or -it`);
    },
    async rest(label) {
      prompt(`${label}, one a line, then Ctrl-D`);
      const all: string[] = [];
      for (let line = await next(); line !== undefined; line = await next()) all.push(line);
      return all;
    },
    close: () => open?.close(),
  };
}
