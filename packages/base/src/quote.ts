/**
 * Keeps text from pods, objects and buckets from acting on an administrator's terminal or shell. Whoever has taken over
 * one pod chooses that text, and the administrator has the rights to the whole cluster. Pure.
 */

/** What moves the cursor, begins an escape sequence, or reorders a line. Tabs and line ends are left out. */
const CONTROL = /(?!\t|\r?\n)[\p{Cc}\p{Bidi_Control}\p{Zl}\p{Zp}]/gu;

/** Shows control characters as `\u001b`. That is JSON's notation, so a JSON text keeps its value. */
export const escapeControls = (text: string): string =>
  text.replace(CONTROL, (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`);

/** For a phrase within our own text, where a line break could begin what looks like our own advice. */
export const oneLine = (text: string): string => escapeControls(text.replace(/[\t\r\n]+/g, " "));

/** A copy of parsed JSON, with `oneLine` applied to each string and key. */
export function oneLineEach<T>(value: T): T {
  if (typeof value === "string") return oneLine(value) as T;
  if (Array.isArray(value)) return value.map(oneLineEach) as T;
  if (typeof value !== "object" || value === null) return value;
  return Object.fromEntries(Object.entries(value).map(oneLineEach)) as T;
}

/** Quotes a word for a POSIX shell, if necessary. */
export const quoted = (word: string): string =>
  /^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;

/**
 * Whether it has the form of a Kubernetes object's name, and so is safe in a command and in a URL. Quoting would not be
 * enough: kubectl takes a quoted `--server=...` for a flag too.
 */
export const isObjectName = (name: unknown): name is string =>
  typeof name === "string" && /^[a-z\d][a-z\d.-]{0,252}$/.test(name);

/** For a name that the API server has not checked. The reader of the command fills in the placeholder. */
export const nameOr = (name: unknown, placeholder: string): string => (isObjectName(name) ? name : placeholder);
