/** MONITOR: clients that see every command that this member runs, except those of administrators. */
import { SimpleString } from "../../reply.ts";
import { withoutSecrets } from "../activity/secrets.ts";
import { type Args, hasFlag } from "../command.ts";
import { selectedBy } from "../databases.ts";
import type { Call, OnReplies } from "./call.ts";
import type { Command } from "./command.ts";
import type { Session } from "./session.ts";

export class Monitors {
  /** Calls already shown. Writes that did not fit into a log entry are executed again, and must not show twice. */
  readonly #shown = new WeakSet<Call>();
  readonly #sessions = new Set<Session>();

  get isOn(): boolean {
    return this.#sessions.size > 0;
  }

  has(session: Session): boolean {
    return this.#sessions.has(session);
  }

  add(session: Session): void {
    this.#sessions.add(session);
  }

  remove(session: Session): void {
    this.#sessions.delete(session);
  }

  /** Shows these calls. Returns the function to call with their replies. */
  watch(session: Session, kind: Call["kind"], calls: readonly Call[], done: OnReplies): OnReplies {
    if (kind !== "read") {
      this.#notifyAll(session, calls);
      return done;
    }
    // Reads without a reply are executed again, and are shown then.
    return (replies) => {
      this.#notifyAll(session, calls.slice(0, replies.length));
      done(replies);
    };
  }

  /** `source` is the client's address, or `lua`. */
  notify(source: string, database: number, command: Command, name: string, args: Args): void {
    if (hasFlag(command, "admin", args)) return;
    const now = Date.now();
    const time = `${Math.floor(now / 1000)}.${String((now % 1000) * 1000).padStart(6, "0")}`;
    const words = [Buffer.from(name, "latin1"), ...withoutSecrets(name, args)];
    const line = new SimpleString(
      `${time} [${selectedBy(command, args) ?? database} ${source}] ${formatCommand(words)}`,
    );
    for (const session of this.#sessions) session.push(line);
  }

  #notifyAll(session: Session, calls: readonly Call[]): void {
    for (const call of calls) {
      // The commands of a transaction are shown when it is executed.
      if (call.kind === "reply" || call.kind === "queue" || this.#shown.has(call)) continue;
      this.#shown.add(call);
      // The reply to RESET must be the next thing that its client reads.
      if (call.command.name === "reset") this.remove(session);
      let { database } = session;
      for (const { command, args, name = command.name } of call.command.name === "exec"
        ? session.transaction.queued
        : []) {
        this.notify(session.address, database, command, name, args);
        database = selectedBy(command, args) ?? database;
      }
      this.notify(session.address, database, call.command, call.name, call.args);
    }
  }
}

const ESCAPES: Readonly<Record<string, string>> = {
  "\\": "\\\\",
  '"': '\\"',
  "\n": "\\n",
  "\r": "\\r",
  "\t": "\\t",
  "\x07": "\\a",
  "\b": "\\b",
};

/** How much of a command is shown. Escaping a long one would take seconds, in which this member serves nobody. */
const MAX_SHOWN_BYTES = 16 * 1024;

function formatCommand(words: Args): string {
  const texts: string[] = [];
  let room = MAX_SHOWN_BYTES;
  for (const word of words) {
    const more = word.length - room;
    texts.push(`"${escaped(word.subarray(0, room))}${more > 0 ? `... (${more} more bytes)` : ""}"`);
    room -= word.length + 1;
    if (room <= 0) break;
  }
  return texts.join(" ");
}

/** Escapes quotes and all bytes that are not printable, as Redis does. */
const escaped = (word: Buffer): string =>
  word.toString("latin1").replace(/[^ !#-[\]-~]/g, (letter) => ESCAPES[letter] ?? codeOf(letter));

const codeOf = (letter: string): string => `\\x${letter.charCodeAt(0).toString(16).padStart(2, "0")}`;
