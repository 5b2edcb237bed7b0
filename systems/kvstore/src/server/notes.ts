/** Changes to function libraries, users and loaded scripts, which belong to the store and not to a key (store/notes.ts). */
import { randomBytes } from "node:crypto";
import { ReplyError } from "../reply.ts";
import type { DecodedOperation, Operation } from "../store/entry.ts";
import { haveNotes, type NoteChange, type NoteKind, noteArguments } from "../store/notes.ts";
import { operation, operationOn, type Query, runOperation } from "../store/operations.ts";
import { KNOWS_LOADED_SCRIPTS, KNOWS_NOTES } from "../store/versions.ts";
import { refuseForOlder, refuseWrite } from "./access.ts";
import type { Backend } from "./backend.ts";
import type { Moment } from "./command.ts";

const MARK_BYTES = 8;
const NO_QUERIES: Query = (_, name) => new ReplyError(`ERR '${name}' does not change a note`);

export class Notes {
  readonly #backend: Backend;
  /** Whether this server has made a change, which the store may not show yet. */
  #wereChanged = false;

  constructor(backend: Backend) {
    this.#backend = backend;
  }

  /** Whether loaded scripts can become data now: writes are accepted, and all members know such data. */
  get takeScripts(): boolean {
    return (this.refusal() ?? refuseForOlder(this.#backend, KNOWS_LOADED_SCRIPTS)) === undefined;
  }

  /** Why changes are refused now; undefined when they are accepted. */
  refusal(): ReplyError | undefined {
    return refuseWrite(this.#backend, undefined) ?? refuseForOlder(this.#backend, KNOWS_NOTES);
  }

  /** Like `change`, but also makes the changes in the moment's scratch data. */
  changeNow(kind: NoteKind, changes: readonly NoteChange[], { space }: Moment): readonly Operation[] {
    if (changes.length === 0) return [];
    const operation = this.change(kind, changes);
    runOperation(space, operation as DecodedOperation, NO_QUERIES);
    return [operation];
  }

  /** The operation that makes the changes. Call `refusal` first. */
  change(kind: NoteKind, changes: readonly NoteChange[]): Operation {
    this.#wereChanged = true;
    return operationOn("edit", [Buffer.from("note"), ...noteArguments(kind, randomBytes(MARK_BYTES), changes)]);
  }

  /**
   * The operation that removes the keys of one database or of all. While there is nothing else that must stay, it has
   * the form that members of every version know.
   */
  clearKeys(scope: "database" | "all"): Operation {
    const args = scope === "all" ? [] : [scope];
    const areThere = this.#wereChanged || haveNotes(this.#backend.store.reader().parts);
    return areThere ? operation("edit", "clear-keys", ...args) : operation("clear", ...args);
  }
}
