/** SLOWLOG and LATENCY: which commands were slow on this member, and how long commands usually take. */
import { fromLatin1 } from "../../buffers.ts";
import { OK, type Reply, ReplyError, ReplyMap, VerbatimString } from "../../reply.ts";
import { parseInteger } from "../../store/encoding/numbers.ts";
import type { Series } from "../activity/latency-monitor.ts";
import type { Args } from "../command.ts";
import type { CommandActivity } from "../session/activity.ts";
import type { SessionCommand } from "../session/command.ts";
import type { Session } from "../session/session.ts";
import { containerCommand, type Subcommands, withFewArguments } from "./container.ts";

type Handler = (session: Session, args: Args) => Reply;

/** SLOWLOG GET [count]; -1 returns all. */
const slowCalls: Handler = ({ server: { commandStats } }, args) => {
  if (args.length > 2)
    return new ReplyError(`ERR unknown subcommand or wrong number of arguments for '${args[0]}'. Try SLOWLOG HELP.`);
  const count = args[1] ? parseInteger(args[1]) : 10n;
  if (count === undefined || count < -1n) return new ReplyError("ERR count should be greater than or equal to -1");
  const { slowLog } = commandStats;
  const shown = count === 0n ? [] : slowLog.newest(count < 0n ? slowLog.length : Number(count));
  return shown.map(({ id, atSeconds, micros, words, address, clientName }) => [
    id,
    atSeconds,
    micros,
    words.map(fromLatin1),
    address,
    clientName,
  ]);
};

const SLOWLOG: Subcommands<Handler> = {
  GET: { arity: -2, flags: ["admin"], run: slowCalls },
  LEN: { arity: 2, flags: ["admin"], run: ({ server }) => server.commandStats.slowLog.length },
  RESET: {
    arity: 2,
    flags: ["admin"],
    run: ({ server }) => {
      server.commandStats.slowLog.clear();
      return OK;
    },
  },
};

const latest: Handler = ({ server: { commandStats } }) =>
  [...commandStats.latencyMonitor.all].map(([kind, { samples, maxMs }]) => {
    const last = samples.at(-1);
    return [kind, last?.atSeconds ?? 0, last?.ms ?? 0, maxMs];
  });

const history: Handler = ({ server: { commandStats } }, args) =>
  (commandStats.latencyMonitor.all.get(String(args[1]))?.samples ?? []).map(({ atSeconds, ms }) => [atSeconds, ms]);

/** LATENCY RESET [kind ...]: answers how many kinds were reset. */
const reset: Handler = ({ server: { commandStats } }, [, ...kinds]) => {
  const requested =
    kinds.length > 0 ? kinds.map((kind) => String(kind).toLowerCase()) : [...commandStats.latencyMonitor.all.keys()];
  return requested.filter((kind) => commandStats.latencyMonitor.forget(kind)).length;
};

/** LATENCY HISTOGRAM [command ...] */
const histogram: Handler = ({ server: { commandStats } }, [, ...names]) => {
  const requested = names.map((name) => String(name).toLowerCase());
  const isRequested = (name: string): boolean =>
    requested.length === 0 ||
    requested.some((requestedName) => name === requestedName || name.startsWith(`${requestedName}|`));
  const histograms = [...commandStats.commands].flatMap(([name, { latency }]) =>
    latency && isRequested(name) ? [[name, distribution(latency)] as const] : [],
  );
  return new ReplyMap(histograms);
};

const distribution = (latency: NonNullable<CommandActivity["latency"]>): Reply =>
  new ReplyMap([
    ["calls", latency.count],
    [
      "histogram_usec",
      new ReplyMap([...latency.doublings()].map(([boundNs, count]) => [Math.floor(boundNs / 1000), count])),
    ],
  ]);

const average = ({ samples }: Series): number =>
  Math.round(samples.reduce((sum, { ms }) => sum + ms, 0) / Math.max(1, samples.length));

/** LATENCY DOCTOR: summarises the slow commands, and says where to look next. */
const doctor: Handler = ({ server: { commandStats, config } }) => {
  const { all } = commandStats.latencyMonitor;
  if (all.size === 0)
    return new VerbatimString(
      config.spikeMs === 0
        ? "Spikes are not watched. CONFIG SET latency-monitor-threshold <milliseconds> begins with it.\n"
        : `No command has taken ${config.spikeMs} ms or more.\n`,
    );
  const lines = [...all].map(
    ([kind, series]) =>
      `${kind}: ${series.samples.length} seconds with a spike, ${average(series)} ms on average, ${series.maxMs} ms at most.`,
  );
  const advice =
    "SLOWLOG GET shows the commands. A write waits for the disk and for the replicas: see kvstore_commit_seconds and the replicas' lag.";
  return new VerbatimString(`${[...lines, advice].join("\n")}\n`);
};

const LATENCY: Subcommands<Handler> = {
  LATEST: { arity: 2, flags: ["admin"], run: latest },
  HISTORY: { arity: 3, flags: ["admin"], run: history },
  RESET: { arity: -2, flags: ["admin"], run: reset },
  HISTOGRAM: { arity: -2, flags: ["admin"], run: withFewArguments(histogram) },
  DOCTOR: { arity: 2, flags: ["admin"], run: doctor },
};

export const LATENCY_COMMANDS: readonly SessionCommand[] = [
  containerCommand("slowlog", "Shows the commands that took longest.", SLOWLOG),
  containerCommand("latency", "Shows how long commands take.", LATENCY),
];
