/** Dispatches commands on the Redis Sentinel port: SENTINEL, and others that clients send there, such as AUTH. */
import {
  MultipleReplies,
  OK,
  PushMessage,
  type Reply,
  ReplyError,
  ReplyMap,
  SimpleString,
  VerbatimString,
  WRONG_PASSWORD,
  wrongArity,
} from "../reply.ts";
import { PROTECTED_MODE } from "../server/access.ts";
import { type Args, at, hasArity, keyword } from "../server/command.ts";
import { compileGlob } from "../server/glob.ts";
import { DEFAULT_USER } from "../server/session/client-state.ts";
import { VERSION } from "../server/version.ts";
import { replicasOf, sentinelsOf } from "./reports.ts";
import type { SentinelSession } from "./session.ts";
import { sentinelCommand } from "./subcommands.ts";
import { CHANNELS } from "./view.ts";

interface SentinelCommand {
  readonly arity: number;
  readonly isBeforeLogin?: boolean;
  run(session: SentinelSession, args: Args): Reply | Promise<Reply>;
}

/** Sentinel has about fifty channels. */
const MAX_SUBSCRIPTIONS = 64;
const MAX_NAME_BYTES = 128;

const NO_AUTH = new ReplyError("NOAUTH Authentication required.");
const NO_USERS = new ReplyError("WRONGPASS Sentinel's port has only the user default: log in without a user name");
const TOO_LONG = new ReplyError(`ERR a name may have ${MAX_NAME_BYTES} bytes here`);

function logIn(session: SentinelSession, user: Buffer | undefined, password: Buffer): Reply {
  const name = user?.toString("latin1") ?? DEFAULT_USER;
  if (name === DEFAULT_USER && session.logIn(password)) return OK;
  session.sentinel.onDeniedLogIn(session.line, name);
  return name === DEFAULT_USER ? WRONG_PASSWORD : NO_USERS;
}

function auth(session: SentinelSession, args: Args): Reply {
  if (args.length > 2) return new ReplyError("ERR syntax error");
  return logIn(session, args.at(-2), at(args, args.length - 1));
}

function setName(session: SentinelSession, name: Buffer): Reply {
  if (name.length > MAX_NAME_BYTES) return TOO_LONG;
  session.name = String(name);
  return OK;
}

/** HELLO [2|3 [AUTH user password] [SETNAME name]] */
function hello(session: SentinelSession, args: Args): Reply {
  const version = Number(String(args[0] ?? session.respVersion));
  if (version !== 2 && version !== 3) return new ReplyError("NOPROTO unsupported protocol version");
  for (let i = 1; i < args.length;) {
    const option = keyword(args[i]);
    const words = option === "AUTH" ? 3 : option === "SETNAME" ? 2 : Number.POSITIVE_INFINITY;
    if (i + words > args.length) return new ReplyError("ERR Syntax error in HELLO option");
    const reply = words === 3 ? logIn(session, args[i + 1], at(args, i + 2)) : setName(session, at(args, i + 1));
    if (reply instanceof ReplyError) return reply;
    i += words;
  }
  if (!session.isAuthorized) return NO_AUTH;
  session.respVersion = version;
  const fields = { server: "redis", version: VERSION.redis, proto: version, id: session.id, mode: "sentinel" };
  return new ReplyMap([...Object.entries(fields), ["modules", []]]);
}

function client(session: SentinelSession, args: Args): Reply {
  const form = `${keyword(args[0])} ${args.length - 1}`;
  if (form === "SETNAME 1") return setName(session, at(args, 1));
  if (form === "GETNAME 0") return session.name || null;
  if (form === "ID 0") return session.id;
  // Libraries name themselves on every connection. Only CLIENT LIST would show that.
  if (form === "SETINFO 2") return OK;
  return new ReplyError("ERR unknown subcommand: Sentinel's port has CLIENT ID, GETNAME, SETNAME and SETINFO");
}

async function info(session: SentinelSession, args: Args): Promise<Reply> {
  const { sentinel } = session;
  const master = sentinel.group.refusal() === undefined ? await session.master() : undefined;
  const { clientView } = session;
  const counts = `slaves=${replicasOf(clientView).length},sentinels=${sentinelsOf(clientView).length + 1}`;
  const state = master && `status=${master.isDown ? "sdown" : "ok"},address=${master.host}:${master.port}`;
  const sections = {
    Server: [`redis_version:${VERSION.redis}`, `kvstore_version:${VERSION.kvstore}`, "redis_mode:sentinel"],
    Clients: [`connected_clients:${sentinel.clients}`],
    Sentinel: state
      ? ["sentinel_masters:1", `master0:name=${clientView.masterName},${state},${counts}`]
      : ["sentinel_masters:0"],
  };
  const requested = args.map(keyword);
  const isAll = requested.length === 0 || requested.some((name) => ["DEFAULT", "ALL", "EVERYTHING"].includes(name));
  const shown = Object.entries(sections).filter(([title]) => isAll || requested.includes(title.toUpperCase()));
  return new VerbatimString(shown.map(([title, lines]) => `# ${title}\r\n${lines.join("\r\n")}\r\n`).join("\r\n"));
}

const subscribe = (word: string, kind: "channels" | "patterns"): SentinelCommand => ({
  arity: -2,
  run: (session, args) => {
    if (args.some(({ length }) => length > MAX_NAME_BYTES)) return TOO_LONG;
    const replies = args.map((arg) => {
      const name = arg.toString("latin1");
      if (!session[kind].has(name) && session.subscriptions >= MAX_SUBSCRIPTIONS)
        return new ReplyError("ERR too many subscriptions on one connection");
      const glob = kind === "patterns" ? compileGlob(name) : undefined;
      session[kind].set(
        name,
        CHANNELS.filter((channel) => glob?.matches(channel) ?? channel === name),
      );
      return new PushMessage([word, arg, session.subscriptions]);
    });
    return new MultipleReplies(replies);
  },
});

const unsubscribe = (word: string, kind: "channels" | "patterns"): SentinelCommand => ({
  arity: -1,
  run: (session, args) => {
    const names = args.length > 0 ? args : [...session[kind].keys()].map((name) => Buffer.from(name, "latin1"));
    if (names.length === 0) return new PushMessage([word, null, session.subscriptions]);
    const replies = names.map((name) => {
      session[kind].delete(name.toString("latin1"));
      return new PushMessage([word, name, session.subscriptions]);
    });
    return new MultipleReplies(replies);
  },
});

const ping: SentinelCommand["run"] = ({ respVersion, subscriptions }, [text]) =>
  respVersion === 2 && subscriptions > 0 ? ["pong", text ?? ""] : (text ?? new SimpleString("PONG"));

function quit(session: SentinelSession): Reply {
  session.isEnding = true;
  return OK;
}

export const COMMANDS: ReadonlyMap<string, SentinelCommand> = new Map(
  Object.entries<SentinelCommand>({
    sentinel: { arity: -2, run: sentinelCommand },
    auth: { arity: -2, isBeforeLogin: true, run: auth },
    hello: { arity: -1, isBeforeLogin: true, run: hello },
    quit: { arity: -1, isBeforeLogin: true, run: quit },
    ping: { arity: -1, run: ping },
    client: { arity: -2, run: client },
    info: { arity: -1, run: info },
    role: { arity: 1, run: ({ sentinel }) => ["sentinel", [sentinel.group.masterName]] },
    subscribe: subscribe("subscribe", "channels"),
    psubscribe: subscribe("psubscribe", "patterns"),
    unsubscribe: unsubscribe("unsubscribe", "channels"),
    punsubscribe: unsubscribe("punsubscribe", "patterns"),
  }),
);

export function answer(session: SentinelSession, word: string, args: Args): Reply | Promise<Reply> {
  const name = word.toLowerCase();
  const definition = COMMANDS.get(name);
  // A web page can make a browser send a request whose body has commands.
  if (name === "post" || name === "host:") session.isEnding = true;
  if (session.isDenied && name !== "quit") return PROTECTED_MODE;
  if (!definition) return new ReplyError(`ERR unknown command '${word.slice(0, MAX_NAME_BYTES)}' on Sentinel's port`);
  if (!hasArity(definition, args.length + 1)) return wrongArity(name);
  return definition.isBeforeLogin || session.isAuthorized ? definition.run(session, args) : NO_AUTH;
}
