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
  let text = "";
  /** The brackets that are open here: whether each belongs to a message, and whether a field name comes next. */
  const open: { readonly isMessage: boolean; isNameNext: boolean }[] = [];
  for (const [token] of expression.replaceAll("jsonpatch.escapeKey(", "escapeKey(").matchAll(TOKENS)) {
    const around = open.at(-1);
    if (/^[{([]$/.test(token)) {
      const name = token === "{" ? MESSAGE_NAME.exec(text)?.[1] : undefined;
      if (name !== undefined) text = text.slice(0, text.lastIndexOf(name));
      open.push({ isMessage: name !== undefined, isNameNext: true });
    } else if (/^[})\]]$/.test(token)) open.pop();
    else if (around && token === ",") around.isNameNext = true;
    else if (around?.isNameNext && token.trim() !== "") {
      around.isNameNext = false;
      if (around.isMessage && WORD.test(token)) {
        text += JSON.stringify(token);
        continue;
      }
    }
    text += token;
  }
  return text;
}
