/** INFO's sections about commands, their latency, and errors. */
import type { ServerContext } from "../session/context.ts";
import type { Fields } from "./fields.ts";

export function commandStats({ commandStats: activity }: ServerContext): Fields {
  const fields = [...activity.commands].map(([name, { calls, micros, rejected, failed }]) => {
    const microsPerCall = calls === 0 ? 0 : micros / calls;
    const parts = [`calls=${calls}`, `usec=${Math.round(micros)}`, `usec_per_call=${microsPerCall.toFixed(2)}`];
    return [`cmdstat_${name}`, [...parts, `rejected_calls=${rejected}`, `failed_calls=${failed}`].join()] as const;
  });
  return Object.fromEntries(fields);
}

export function latencyStats({ commandStats, config }: ServerContext): Fields {
  if (!config.measuresLatency) return {};
  const fields = [...commandStats.commands].flatMap(([name, { latency }]) => {
    if (!latency) return [];
    const micros = (percent: number): string => (latency.percentile(percent) / 1000).toFixed(3);
    const parts = config.percentiles.map((percent) => `p${percent}=${micros(percent)}`);
    return [[`latency_percentiles_usec_${name}`, parts.join()] as const];
  });
  return Object.fromEntries(fields);
}

export const errorStats = ({ commandStats }: ServerContext): Fields =>
  Object.fromEntries([...commandStats.errors].map(([code, count]) => [`errorstat_${code}`, `count=${count}`]));
