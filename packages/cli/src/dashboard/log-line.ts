/** Reformats JSON log lines for reading. Pure. */
import type { FeedLine } from "./protocol.ts";

const MAX_LENGTH = 1_000;
/** What other columns show already. */
const omittedFields = new Set(["time", "level", "msg", "message", "pod", "hostname", "pid"]);

/** Lines of JSON become a sentence with its fields behind it. Others are left as they are. */
export function formatLogLine(line: string): Pick<FeedLine, "text" | "kind"> {
  const fields = fieldsOf(line);
  const message = fields?.msg ?? fields?.message;
  if (!fields || typeof message !== "string") return { kind: "log", text: line.slice(0, MAX_LENGTH) };
  const others = Object.entries(fields).filter(([name]) => !omittedFields.has(name));
  const text = [message, ...others.map(([name, value]) => `${name}=${textOf(value)}`)].join(" ");
  return {
    kind: /^(warn|error|fatal)/i.test(String(fields.level)) ? "warning" : "log",
    text: text.slice(0, MAX_LENGTH),
  };
}

function fieldsOf(line: string): Readonly<Record<string, unknown>> | undefined {
  if (!line.startsWith("{")) return undefined;
  try {
    return JSON.parse(line) as Record<string, unknown>;
  } catch {
    return undefined;
  }
}

const textOf = (value: unknown): string => (typeof value === "string" ? value : JSON.stringify(value));
