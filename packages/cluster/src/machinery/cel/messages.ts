/**
 * Message literals in CEL expressions, such as `Object.spec{replicas: 2}` and `JSONPatch{op: "add", path: "/a"}`. The
 * CEL library only knows maps, so each message is rewritten as a map: `{"replicas": 2}`.
 */

/** Matches string literals, which are copied unchanged, and every token that can matter between them. */
const TOKENS =
  /(?:[rRbB]{0,2})(?:"""[\s\S]*?"""|'''[\s\S]*?'''|"(?:[^"\\\n]|\\.)*"|'(?:[^'\\\n]|\\.)*')|[A-Za-z_]\w*|[{}()[\],:]|\s+|[\s\S]/g;
const MESSAGE_NAME = /(?:^|[^\w.])((?:Object|JSONPatch)(?:\s*\.\s*\w+)*)\s*$/;
const WORD = /^[A-Za-z_]\w*$/;

export function withoutMessages(expression: string): string {
  let rewritten = "";
  /** The brackets that are open here: whether each belongs to a message, and whether a field name comes next. */
  const openBrackets: { readonly isMessage: boolean; isNameNext: boolean }[] = [];
  for (const [token] of expression.replaceAll("jsonpatch.escapeKey(", "escapeKey(").matchAll(TOKENS)) {
    const innermost = openBrackets.at(-1);
    if (/^[{([]$/.test(token)) {
      const name = token === "{" ? MESSAGE_NAME.exec(rewritten)?.[1] : undefined;
      if (name !== undefined) rewritten = rewritten.slice(0, rewritten.lastIndexOf(name));
      openBrackets.push({ isMessage: name !== undefined, isNameNext: true });
    } else if (/^[})\]]$/.test(token)) openBrackets.pop();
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
