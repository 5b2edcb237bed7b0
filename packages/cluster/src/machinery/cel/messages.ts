/**
 * Message literals in CEL expressions, such as `Object.spec{replicas: 2}` and `JSONPatch{op: "add", path: "/a"}`. The
 * CEL library only knows maps, so each message is rewritten as a map: `{"replicas": 2}`.
 */

// The closing quote and the brace are optional: a match that fails at its end would be retried from each token in it.
const STRING = /[rRbB]{0,2}(?:"""[\s\S]*?(?:"""|$)|'{3}[\s\S]*?(?:'{3}|$)|"(?:[^"\\\n]|\\.)*"?|'(?:[^'\\\n]|\\.)*'?)/;
const TYPE_AND_BRACE = /(?<![\w.])(?:Object|JSONPatch)\b(?:\s*\.\s*\w+)*(\s*\{)?/;
const tokenPattern = new RegExp(`${STRING.source}|${TYPE_AND_BRACE.source}|\\w+|\\s+|[\\s\\S]`, "g");
const WORD = /^[A-Za-z_]\w*$/;

export function withoutMessages(expression: string): string {
  let rewritten = "";
  /** The brackets that are open here: whether each belongs to a message, and whether a field name comes next. */
  const openBrackets: { readonly isMessage: boolean; isNameNext: boolean }[] = [];
  for (const [text, messageBrace] of expression
    .replaceAll("jsonpatch.escapeKey(", "escapeKey(")
    .matchAll(tokenPattern)) {
    const isMessage = messageBrace !== undefined;
    const token = isMessage ? "{" : text;
    const innermost = openBrackets.at(-1);
    if (/^[{([]$/.test(token)) openBrackets.push({ isMessage, isNameNext: true });
    else if (/^[})\]]$/.test(token)) openBrackets.pop();
    else if (innermost && token === ",") innermost.isNameNext = true;
    else if (innermost?.isNameNext && token.trim() !== "") {
      innermost.isNameNext = false;
      if (innermost.isMessage && WORD.test(token)) {
        rewritten += JSON.stringify(token);
        continue;
      }
    }
    rewritten += token;
  }
  return rewritten;
}
