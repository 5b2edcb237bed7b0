/** Reads the sentences that images up to 0.2.0 print instead of lines of JSON. Those images never change their words. */

/** kvstore's `restore`. */
export const olderProgressIn = (line: string): string | undefined => /^progress: (.*)$/.exec(line)?.[1];

/** Where kvstore's `restore` has saved the keys that it replaced. */
export const olderReplacedIn = (text: string): string | undefined => /^What was there before: (.+)$/m.exec(text)?.[1];

/** Where blockchain's `restore` keeps former chains. */
export const olderKeptIn = (lines: readonly string[]): string[] =>
  lines.flatMap((line) => /^kept (.+)$/.exec(line)?.[1] ?? []);
