/** The notation of a step's arguments, as in `MEMBER[,BACK]` or `restore|accept`. Pure. */

export const PLACEHOLDERS: Readonly<Record<string, { readonly pattern: string; readonly meaning: string }>> = {
  MEMBER: { pattern: "\\d+", meaning: "a member's ordinal" },
  TARGET: { pattern: "\\d+|shard\\d+|all", meaning: "a member's ordinal, a shard as in shard1, or all" },
  BACK: { pattern: "\\d+", meaning: "a snapshot, a file or a moment, counted back from the newest, which is 0" },
  COUNT: { pattern: "[1-9]\\d*", meaning: "1 or more" },
  SHARD: { pattern: "\\d+", meaning: "a shard's number" },
  SECONDS: { pattern: "\\d+", meaning: "how long it lasts" },
  SEED: { pattern: "\\d+", meaning: "chooses the bit" },
};

const WORD = /[\w|]+/g;

/** `args` is the text after a step's colon. */
export function matchesUsage(args: string, usage = ""): boolean {
  const optionals = usage.replaceAll("[", "(").replaceAll("]", ")?");
  return new RegExp(`^${optionals.replace(WORD, (word) => `(${PLACEHOLDERS[word]?.pattern ?? word})`)}$`).test(args);
}

/** The ordinals among the arguments. */
export function membersIn(args: readonly unknown[], usage = ""): number[] {
  const words = usage.match(WORD) ?? [];
  return args
    .filter((_, at) => words[at] === "MEMBER" || words[at] === "TARGET")
    .map(Number)
    .filter(Number.isInteger);
}

export const formatUsage = (name: string, usage?: string): string =>
  usage ? `${name}${usage.replace(/^\[?/, "$&:")}` : name;
