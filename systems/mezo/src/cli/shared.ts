/** The types and helpers that all commands of `mezod` share. */
import type { EthereumNode } from "../bridge/ethereum-node.ts";
import type { Home } from "../home.ts";

/** Asks for secrets that must not be on the command line, such as passwords and mnemonics. */
export interface Prompter {
  /** Rejects with MezoError `usage` if no answer comes. */
  prompt(question: string): Promise<string>;
}

/** How a command communicates with the user. */
export interface Terminal {
  readonly print: (line: string) => void;
  /** Prints progress or a notice to stderr, so that stdout has only the command's result. */
  readonly note: (line: string) => void;
  readonly withPrompter: <T>(work: (prompter: Prompter) => Promise<T>) => Promise<T>;
}

/**
 * What every command gets. `home` is a function, because the flag may come after the command and is not known earlier.
 */
export interface CommandContext extends Terminal {
  readonly home: () => Home;
}

export const collectRepeated = (value: string, before: readonly string[] = []): readonly string[] => [...before, value];

/** Calls `work` with the connection, and closes that afterwards. */
export async function withConnection<T>(
  opening: Promise<EthereumNode>,
  work: (node: EthereumNode) => Promise<T>,
): Promise<T> {
  const node = await opening;
  return work(node).finally(() => node.close());
}
