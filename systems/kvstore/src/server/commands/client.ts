/** CLIENT: shows, names and ends connections, and changes their settings. */
import { NOT_AN_INTEGER, OK, type Reply, ReplyError, SYNTAX_ERROR, VerbatimString } from "../../reply.ts";
import { parseInteger } from "../../store/encoding/numbers.ts";
import { type Args, at, keyword } from "../command.ts";
import { isSubscribed } from "../session/channels.ts";
import { clientLine } from "../session/client-line.ts";
import type { Session } from "../session/session.ts";
import { containerCommand, type Subcommands, withFewArguments } from "./container.ts";
import { TRACKING } from "./tracking.ts";

/** The longest name of a client or its library. It is limited because CLIENT LIST shows all of them. */
const MAX_NAME_BYTES = 1024;
const NAME_TOO_LONG = new ReplyError(`ERR names of clients have at most ${MAX_NAME_BYTES} bytes`);

/** Refuses a name that would break the lines of CLIENT LIST. */
export function checkName(name: Buffer, what = "Client names"): ReplyError | undefined {
  if (!/^[!-~]*$/.test(name.toString("latin1")))
    return new ReplyError(`ERR ${what} cannot contain spaces, newlines or special characters.`);
  return name.length > MAX_NAME_BYTES ? NAME_TOO_LONG : undefined;
}

function setName(session: Session, name: Buffer): Reply {
  const refusal = checkName(name);
  if (!refusal) session.name = name.toString("latin1");
  return refusal ?? OK;
}

function setInfo(session: Session, args: Args): Reply {
  const field = ({ "LIB-NAME": "library", "LIB-VER": "libraryVersion" } as const)[keyword(args[1])];
  if (!field) return new ReplyError(`ERR Unrecognized option '${args[1]}'`);
  const refusal = checkName(at(args, 2), String(args[1]));
  if (!refusal) session[field] = at(args, 2).toString("latin1");
  return refusal ?? OK;
}

/** CLIENT CAPA capability ...: as in Valkey, unknown ones are no error, so that newer clients can connect. */
function setCapabilities({ client }: Session, args: Args): Reply {
  client.followsRedirects ||= args.some((word) => keyword(word) === "REDIRECT");
  return OK;
}

type Filter = (session: Session) => boolean;

const CLIENT_TYPES = new Set(["normal", "master", "slave", "replica", "pubsub"]);

/** Subscribed clients have a type of their own. No client is a member, since members replicate on another port. */
function typeFilter(word: Buffer | undefined): Filter | ReplyError {
  const type = keyword(word).toLowerCase();
  if (!CLIENT_TYPES.has(type)) return new ReplyError(`ERR Unknown client type '${word}'`);
  return (session) => type === (isSubscribed(session) ? "pubsub" : "normal");
}

/** CLIENT LIST [TYPE type | ID id ...] */
function list({ server }: Session, args: Args): Reply {
  const filter = listFilter(args);
  return filter instanceof ReplyError
    ? filter
    : new VerbatimString(server.sessions().filter(filter).map(clientLine).join(""));
}

function listFilter(args: Args): Filter | ReplyError {
  if (args.length === 1) return () => true;
  if (keyword(args[1]) === "TYPE" && args.length === 3) return typeFilter(args[2]);
  if (keyword(args[1]) !== "ID" || args.length < 3) return SYNTAX_ERROR;
  const ids = new Set(args.slice(2).map(parseInteger));
  if (ids.has(undefined)) return new ReplyError("ERR Invalid client ID");
  return ({ id }) => ids.has(BigInt(id));
}

/** The filters of CLIENT KILL's newer form, by name. */
const KILL_FILTERS: Readonly<Record<string, (value: Buffer, caller: Session) => Filter | ReplyError>> = {
  ID: (value) => {
    const targetId = parseInteger(value);
    if (targetId === undefined || targetId < 1n) return new ReplyError("ERR client-id should be greater than 0");
    return ({ id }) => BigInt(id) === targetId;
  },
  TYPE: typeFilter,
  MAXAGE: (value) => {
    const seconds = parseInteger(value);
    if (seconds === undefined) return new ReplyError("ERR maxage is not an integer or out of range");
    if (seconds < 1n) return new ReplyError("ERR maxage should be greater than 0");
    return ({ connectedAt }) => Date.now() - connectedAt >= Number(seconds) * 1000;
  },
  ADDR: (value) => {
    const target = value.toString();
    return ({ address }) => address === target;
  },
  LADDR: (value) => {
    const target = value.toString();
    return ({ localAddress }) => localAddress === target;
  },
  USER: (value, { server }) => {
    const user = value.toString("latin1");
    return server.users.find(user)
      ? ({ client }) => client.user === user
      : new ReplyError(`ERR No such user '${value}'`);
  },
};

/** CLIENT KILL addr:port, or CLIENT KILL filter value ..., which returns a count and by default spares the caller. */
function kill(session: Session, args: Args): Reply {
  if (args.length === 2) {
    const found = session.server.sessions().filter(({ address }) => address === at(args, 1).toString());
    return disconnectAll(session, found) > 0 ? OK : new ReplyError("ERR No such client");
  }
  const filters: Filter[] = [];
  let skipsMe = true;
  for (let i = 1; i < args.length; i += 2) {
    const [option, value] = [keyword(args[i]), args[i + 1]];
    if (!value) return SYNTAX_ERROR;
    if (option === "SKIPME") {
      if (!["YES", "NO"].includes(keyword(value))) return SYNTAX_ERROR;
      skipsMe = keyword(value) === "YES";
      continue;
    }
    const filter = KILL_FILTERS[option]?.(value, session) ?? SYNTAX_ERROR;
    if (filter instanceof ReplyError) return filter;
    filters.push(filter);
  }
  const matches = (other: Session): boolean =>
    !(skipsMe && other === session) && filters.every((filter) => filter(other));
  return disconnectAll(session, session.server.sessions().filter(matches));
}

function disconnectAll(caller: Session, sessions: readonly Session[]): number {
  for (const session of sessions) caller.disconnect(session);
  return sessions.length;
}

/** A subcommand that takes ON or OFF. */
const toggle =
  (setting: "isNoEvict" | "isNoTouch") =>
  ({ client }: Session, args: Args): Reply => {
    const word = keyword(args[1]);
    if (word !== "ON" && word !== "OFF") return SYNTAX_ERROR;
    client[setting] = word === "ON";
    return OK;
  };

/** CLIENT REPLY ON|OFF|SKIP: connection.ts leaves out the replies. */
function setReplies({ client }: Session, args: Args): Reply {
  const word = keyword(args[1]);
  if (word !== "ON" && word !== "OFF" && word !== "SKIP") return SYNTAX_ERROR;
  client.setReplyMode(word);
  return OK;
}

/** CLIENT PAUSE milliseconds [WRITE|ALL] */
function pause({ server }: Session, args: Args): Reply {
  const mode = args[2] ? keyword(args[2]) : "ALL";
  if (args.length > 3 || (mode !== "ALL" && mode !== "WRITE"))
    return new ReplyError("ERR CLIENT PAUSE mode must be WRITE or ALL");
  const ms = parseInteger(at(args, 1));
  if (ms === undefined) return new ReplyError("ERR timeout is not an integer or out of range");
  if (ms < 0n) return new ReplyError("ERR timeout is negative");
  server.pause.begin(mode === "ALL" ? "all" : "writes", Number(ms));
  return OK;
}

function unpause({ server }: Session): Reply {
  server.pause.end();
  return OK;
}

/** CLIENT UNBLOCK id [TIMEOUT|ERROR] */
function unblock({ server }: Session, args: Args): Reply {
  const id = parseInteger(at(args, 1));
  const reason = keyword(args[2]) || "TIMEOUT";
  if (id === undefined) return NOT_AN_INTEGER;
  if (args.length > 3 || !["TIMEOUT", "ERROR"].includes(reason))
    return new ReplyError("ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR");
  const session = server.sessions().find((other) => BigInt(other.id) === id);
  return session && server.waiters.end(session, reason === "ERROR" ? UNBLOCKED : undefined) ? 1 : 0;
}

const UNBLOCKED = new ReplyError("UNBLOCKED client unblocked via CLIENT UNBLOCK");

const CLIENT: Subcommands<(session: Session, args: Args) => Reply> = {
  ID: { arity: 2, run: ({ id }) => id },
  GETNAME: { arity: 2, run: ({ name }) => (name === "" ? null : name) },
  SETNAME: { arity: 3, run: (session, args) => setName(session, at(args, 1)) },
  SETINFO: { arity: 4, run: setInfo },
  CAPA: { arity: -3, run: withFewArguments(setCapabilities) },
  INFO: { arity: 2, run: (session) => new VerbatimString(clientLine(session)) },
  LIST: { arity: -2, flags: ["admin"], run: list },
  KILL: { arity: -3, flags: ["admin"], run: withFewArguments(kill) },
  UNBLOCK: { arity: -3, flags: ["admin"], run: unblock },
  REPLY: { arity: 3, run: setReplies },
  PAUSE: { arity: -3, flags: ["admin"], run: pause },
  UNPAUSE: { arity: 2, flags: ["admin"], run: unpause },
  // This only shows in CLIENT LIST. When clients take too much memory, the largest is disconnected regardless.
  "NO-EVICT": { arity: 3, flags: ["admin"], run: toggle("isNoEvict") },
  "NO-TOUCH": { arity: 3, run: toggle("isNoTouch") },
  ...TRACKING,
};

export const CLIENT_COMMAND = containerCommand("client", "Tells about connections, names them and ends them.", CLIENT);
