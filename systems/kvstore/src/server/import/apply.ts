/**
 * IMPORT APPLY. Like a script, a batch runs on a throwaway overlay first (session/planned.ts), and becomes one log
 * entry. Unlike a script, it is dropped whole at its first error.
 */
import { KvStoreError } from "../../errors.ts";
import { OK, type Reply, ReplyError } from "../../reply.ts";
import { replyIs } from "../../reply-codes.ts";
import { IMPORTING, importRefusal } from "../../store/apply/import-steps.ts";
import type { Operation } from "../../store/encoding/entry.ts";
import { LONG, unlessLong } from "../../store/meter.ts";
import { nextTurn, Turn } from "../../turns.ts";
import { isWrongSlot } from "../cluster/wrong-slot.ts";
import { type Args, asCommandResult, at, type CommandResult, type ExecutionContext, keyword } from "../command.ts";
import { isDeniedOnOom } from "../eviction/commands.ts";
import { keysOf } from "../keys-of.ts";
import { runPlanned } from "../session/planned.ts";
import { type Importer, runPropagated } from "./propagated.ts";
import { type UnpackedCommand, unpackCommands } from "./protocol.ts";
import { failOn, planStep } from "./steps.ts";

/** Far longer than a script's time slice: no client waits for data meanwhile, and a second attempt costs threefold. */
const FIRST_ATTEMPT_MS = 400;
/** So many commands together have the time that a client's command has on this thread. */
const GROUP_COMMANDS = 8;
const QUOTED_BYTES = 128;

const COMMAND_ERRORS = new Set(["ended", "bad-arguments", "wrong-type", "wrong-slot", "bad-snapshot", "corrupt"]);
const FULL = importRefusal("oom", "the data has reached maxmemory, and an import evicts nothing; raise maxmemory");
const REAPING = new ReplyError("TRYAGAIN the data is above maxmemory until deleted keys are cleaned up");

const quoted = (word: Buffer): string => JSON.stringify(word.toString("utf8", 0, QUOTED_BYTES));

/** One attempt at a batch. */
class BatchPlan {
  readonly #importer: Importer;
  readonly #args: Args;
  readonly #context: ExecutionContext;
  readonly #commands: Iterator<UnpackedCommand, undefined>;
  readonly #operations: Operation[];
  readonly #afterCommit: (() => unknown)[] = [];
  readonly #isOverLimit: boolean;
  #current: UnpackedCommand | undefined;
  #index = -1;

  /** Arguments: id, stream, from, to, and the packed commands. */
  constructor(importer: Importer, args: Args, context: ExecutionContext) {
    const { eviction } = importer.session.server;
    this.#importer = importer;
    this.#args = args;
    this.#context = context;
    this.#commands = unpackCommands(at(args, 4));
    this.#isOverLimit = (eviction.evictor?.usedBytes ?? 0) > eviction.settings.maxmemory;
    this.#operations = [...planStep(importer.session, "open", args.slice(0, 4), context)];
  }

  runOnThisThread(): CommandResult | typeof LONG {
    if (this.#operations.length === 0) return asCommandResult(OK);
    const { workLimits, longScript } = this.#importer.session.server;
    const turn = new Turn(FIRST_ATTEMPT_MS);
    let hasMore: boolean | typeof LONG = true;
    try {
      while (hasMore === true && !turn.isOver()) hasMore = unlessLong(workLimits, () => this.#runGroup());
    } catch (error) {
      throw this.#named(error);
    }
    if (hasMore === false) return this.#end();
    // As a script, it has no data change beneath it, and ends if this member loses its role.
    longScript.begin({ name: "import", isFunction: false, words: [] }, performance.now());
    return LONG;
  }

  async runInTurns(): Promise<CommandResult> {
    if (this.#operations.length === 0) return asCommandResult(OK);
    const { longScript } = this.#importer.session.server;
    for (let hasMore = true; hasMore;) {
      hasMore = await this.#runTurn().catch((error: unknown) => Promise.reject(this.#named(error)));
      await nextTurn();
      longScript.throwIfKilled();
    }
    return this.#end();
  }

  /** Returns whether more commands may follow. */
  #runGroup(): boolean {
    for (let left = GROUP_COMMANDS; left > 0; left--) {
      const command = this.#next();
      if (!command) return false;
      this.#add(runPropagated(this.#importer, command, this.#context) as CommandResult);
    }
    return true;
  }

  async #runTurn(): Promise<boolean> {
    for (const turn = Turn.byClock(); !turn.isOver();) {
      const command = this.#next();
      if (!command) return false;
      this.#add(await runPropagated(this.#importer, command, this.#context));
    }
    return true;
  }

  #next(): UnpackedCommand | undefined {
    this.#index++;
    // If this one can't be unpacked, the error must not name the one before.
    this.#current = undefined;
    this.#current = this.#commands.next().value;
    if (this.#current && this.#isOverLimit) this.#checkRoom(this.#current);
    return this.#current;
  }

  #checkRoom({ name, args }: UnpackedCommand): void {
    const { find, session } = this.#importer;
    const command = find(keyword(name));
    if (command && isDeniedOnOom(command, args)) failOn(session.server.backend.store.nextReap() === 0 ? REAPING : FULL);
  }

  #add({ reply, operations, afterCommit }: CommandResult): void {
    if (reply instanceof ReplyError) failOn(reply);
    for (const operation of operations) this.#operations.push(operation);
    if (afterCommit) this.#afterCommit.push(...afterCommit);
  }

  #end(): CommandResult {
    const [id, stream, , to] = this.#args;
    this.#operations.push(...planStep(this.#importer.session, "advance", [id, stream, to] as Args, this.#context));
    return { reply: OK, operations: this.#operations, afterCommit: this.#afterCommit };
  }

  /** Adds the command under way to an error that it has caused. */
  #named(error: unknown): unknown {
    if (!(error instanceof KvStoreError)) return error;
    const { code, message } = error;
    const isOfMember = replyIs("of-member", error) && !isWrongSlot(new ReplyError(message));
    if (isOfMember || (code !== "too-large" && !COMMAND_ERRORS.has(code))) return error;
    const reason = code === "too-large" || replyIs("too-large", error) ? "too-large" : "command";
    return new KvStoreError("ended", importRefusal(reason, `#${this.#index} ${this.#describe()}: ${message}`).message);
  }

  /** Without values, which may be secret. */
  #describe(): string {
    if (!this.#current) return "the batch";
    const { name, args, database } = this.#current;
    const command = this.#importer.find(keyword(name));
    const [key] = command ? keysOf(command, args) : [];
    return `${quoted(name).slice(1, -1).toUpperCase()}${key ? ` ${quoted(key)}` : ""} in database ${database}`;
  }
}

/** Arguments: id, stream, from, to, and the packed commands in any number of pieces. */
export async function applyBatch(importer: Importer, given: Args): Promise<Reply> {
  const { session } = importer;
  const packed = given.length === 5 ? at(given, 4) : Buffer.concat(given.slice(4));
  if (packed.length > 0 && at(given, 2).equals(at(given, 3)))
    return new ReplyError("ERR a batch with commands must change the position, or a retry would apply it twice");
  // A client may have blocked just as the import began.
  if (session.server.backend.store.isImporting) session.server.waiters.endAll(IMPORTING);
  const reply = await runPlanned(
    (_, args, context) => new BatchPlan(importer, args, context).runOnThisThread(),
    session,
    [...given.slice(0, 4), packed],
    (_, args, context) => new BatchPlan(importer, args, context).runInTurns(),
  );
  // These come from the log or its worker thread, once the batch is planned.
  return reply instanceof ReplyError && replyIs("too-large", reply) ? importRefusal("too-large", reply.message) : reply;
}
