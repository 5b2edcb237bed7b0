/** The command SENTINEL and its subcommands, by which Redis clients discover the primary. */
import { messageOf } from "../errors.ts";
import { NULL_ARRAY, OK, type Reply, ReplyError, SimpleString, wrongArity } from "../reply.ts";
import { type Args, hasArity, keyword } from "../server/command.ts";
import { container, type Subcommands } from "../server/commands/container.ts";
import { masterReport, replicaReports, sentinelIdOf, sentinelReports } from "./reports.ts";
import type { SentinelSession } from "./session.ts";

type Answer = (session: SentinelSession, args: Args) => Reply | Promise<Reply>;

const NO_SUCH_MASTER = new ReplyError("ERR No such master with that name");
/** Clients ask the next Sentinel after this error. */
const UNKNOWN = new ReplyError("IDONTKNOW this member knows of no primary now; ask another, or try again");

/** For subcommands whose first argument is the master's name. */
const forMaster = (run: Answer, otherwise: Reply = NO_SUCH_MASTER) => ({
  arity: 3,
  run: (session: SentinelSession, args: Args) =>
    String(args[1]) === session.sentinel.group.masterName ? run(session, args) : otherwise,
});

async function masterAddress(session: SentinelSession): Promise<Reply> {
  const master = await session.master();
  return master && !master.isDown ? [master.host, String(master.port)] : UNKNOWN;
}

/** node-redis would keep asking a Sentinel that reports a master as down, but goes on to the next after an error. */
async function master(session: SentinelSession): Promise<Reply> {
  const found = await session.master();
  return found && !found.isDown ? masterReport(session.clientView, found) : UNKNOWN;
}

/** Unlike `master`, this reports a primary that is down instead of an error, which is what redis-py needs. */
async function masters(session: SentinelSession): Promise<Reply> {
  const found = await session.master();
  return found ? [masterReport(session.clientView, found)] : [];
}

const replicas: Answer = async (session) => {
  const found = await session.master();
  return replicaReports(session.clientView, found);
};

/** The ready members, besides the primary, that hold every acknowledged write. */
function successorsOf({ sentinel }: SentinelSession): readonly string[] {
  const { primary, members } = sentinel.view;
  return sentinel.group.log.status().inSync.filter((id) => id !== primary?.id && members.get(id));
}

function checkQuorum(session: SentinelSession): Reply {
  const successors = successorsOf(session);
  return successors.length > 0
    ? new SimpleString(`OK ${successors.join(", ")} can take over, as far as this member knows`)
    : new ReplyError("NOQUORUM no ready replica is in sync, as far as this member knows");
}

/** Unlike a Sentinel, this answers only once another member leads. */
async function failover(session: SentinelSession): Promise<Reply> {
  if (!session.mayAdminister)
    return new ReplyError("NOAUTH SENTINEL FAILOVER needs a password: log in with that of Sentinel or of the store");
  try {
    await session.sentinel.group.switchover();
    return OK;
  } catch (error) {
    return new ReplyError(`NOGOODSLAVE ${messageOf(error).replace(/^ERR /, "")}`);
  }
}

const SUBCOMMANDS: Subcommands<Answer> = {
  "GET-MASTER-ADDR-BY-NAME": forMaster(masterAddress, NULL_ARRAY),
  MASTER: forMaster(master),
  MASTERS: { arity: 2, run: masters },
  REPLICAS: forMaster(replicas),
  SLAVES: forMaster(replicas),
  SENTINELS: forMaster(({ clientView }) => sentinelReports(clientView)),
  MYID: { arity: 2, run: ({ sentinel }) => sentinelIdOf(sentinel.view.self) },
  CKQUORUM: forMaster(checkQuorum),
  FAILOVER: forMaster(failover),
};

/** The subcommands that configure Sentinels, or that Sentinels send each other. */
const UNSUPPORTED = new Set([
  ...["CONFIG", "DEBUG", "FLUSHCONFIG", "INFO-CACHE", "IS-MASTER-DOWN-BY-ADDR", "MONITOR", "PENDING-SCRIPTS"],
  ...["REMOVE", "RESET", "SET", "SIMULATE-FAILURE"],
]);

export const { subcommands } = container("sentinel", SUBCOMMANDS);

export function sentinelCommand(session: SentinelSession, args: Args): Reply | Promise<Reply> {
  const word = keyword(args[0]);
  const spec = subcommands[word];
  if (UNSUPPORTED.has(word))
    return new ReplyError(`ERR kvstore has no SENTINEL ${word}: members find each other and fail over by themselves`);
  if (!spec) return new ReplyError(`ERR unknown subcommand '${String(args[0]).slice(0, 128)}'. Try SENTINEL HELP.`);
  if (!hasArity(spec, args.length + 1)) return wrongArity(`sentinel|${word.toLowerCase()}`);
  const refusal = session.sentinel.group.refusal();
  return refusal === undefined ? spec.run(session, args) : new ReplyError(`ERR ${refusal}`);
}
