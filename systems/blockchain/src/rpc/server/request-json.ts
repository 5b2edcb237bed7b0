/**
 * Parses a request's JSON, with limits on the number of values and their nesting. Ten megabytes of tiny values would
 * take seconds and hundreds of megabytes to read.
 */
import { RpcError } from "../errors.ts";

const MAX_VALUES = 500_000;
/** As in Bitcoin Core. */
const MAX_DEPTH = 512;

/** Throws RpcError `parse`. */
export function parseRequest(text: string): unknown {
  if (text.length > MAX_DEPTH) checkShape(text);
  try {
    return JSON.parse(text);
  } catch {
    throw new RpcError("parse", "Parse error");
  }
}

/** Checks the number of values and their depth before parsing. Object keys count as values. */
function checkShape(text: string): void {
  let [values, depth] = [0, 0];
  for (let at = 0; at < text.length; at++) {
    const character = text[at];
    if (character === '"') at = endOfString(text, at);
    else if (character === "]" || character === "}") depth--;
    else if (character === "," || character === ":") values++;
    else if (character === "[" || character === "{") {
      values++;
      if (++depth > MAX_DEPTH) throw new RpcError("parse", `Parse error: a request has at most ${MAX_DEPTH} levels`);
    }
    if (values > MAX_VALUES) throw new RpcError("parse", `Parse error: a request has at most ${MAX_VALUES} values`);
  }
}

/** The position of the closing quote, or the end of the text. */
function endOfString(text: string, start: number): number {
  for (let at = text.indexOf('"', start + 1); at >= 0; at = text.indexOf('"', at + 1)) {
    let before = at - 1;
    while (text[before] === "\\") before--;
    if ((at - before) % 2 === 1) return at;
  }
  return text.length;
}
