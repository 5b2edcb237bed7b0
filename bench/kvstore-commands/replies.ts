/** Compares the replies of two servers to one pipeline. */
import type { RowOptions } from "./template.ts";

export const errorIn = (replies: string): string | undefined => /(?<=^|\r\n)-[A-Z]{3,} .*/.exec(replies)?.[0];

/** A sum of the lines' hashes, which no order changes. */
function sumOfLines(text: string): string {
  let [sum, line] = [0, 0];
  for (let at = 0; at < text.length; at++) {
    const code = text.charCodeAt(at);
    line = Math.imul(line ^ code, 16_777_619);
    if (code !== 10) continue;
    sum = (sum + line) | 0;
    line = 0;
  }
  return `${text.length} bytes, checksum ${sum}`;
}

/** The type of the first reply, and whether it is null or empty. */
const formOf = (text: string): string => /^([$*](-1|0)|.)/.exec(text)?.[0] ?? "";

const COMPARED = { exact: (text: string) => text, unordered: sumOfLines, form: formOf, errors: formOf };

/** Returns what is wrong, if anything. An error is wrong even if both servers give it, since it costs next to nothing. */
export function compareReplies(ours: string, peers: string, mode: RowOptions["replies"]): string | undefined {
  const error = mode === "errors" ? undefined : (errorIn(ours) ?? errorIn(peers)?.concat(" (Valkey)"));
  if (error) return error;
  const [a = "", b = ""] = [ours, peers].map(COMPARED[mode ?? "exact"]);
  if (a === b) return undefined;
  let at = 0;
  while (a[at] === b[at]) at++;
  const excerpt = (text: string): string => JSON.stringify(text.slice(Math.max(0, at - 20), at + 30));
  return `${excerpt(a)}, where Valkey has ${excerpt(b)}`;
}
