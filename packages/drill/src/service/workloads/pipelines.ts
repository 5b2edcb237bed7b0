/** Mixes scripts, reads, writes and messages on one connection, as a client library does for a whole process. */
import type { PipelineInput as In, PipelineOutput as Out, PipelineStep } from "../../anomalies/pipelines.ts";
import { type Round, type RoundPlan, type Script, untilAnswered } from "../../client-workload.ts";
import { isDrillError } from "../../errors.ts";
import { reasonOf } from "../../wait.ts";
import { numberIn, type RedisCall, type RedisCommands } from "./client.ts";

const REGISTERS = [0, 1];
const STEPS = 12;

export function planPipelines({ random, value }: Round): RoundPlan<In, Out> {
  const step = (): PipelineStep => {
    const command = random.pick(["EVAL", "GET", "SET", "PUBLISH"] as const);
    return command === "EVAL" || command === "SET" ? [command, value()] : [command];
  };
  function* client(register: number): Script<In, Out> {
    // A SET at the start would hide the loss of the pipeline before it.
    for (;;) yield { op: "mixed", register, steps: [["EVAL", value()], ...Array.from({ length: STEPS - 1 }, step)] };
  }
  function* finish(): Script<In, Out> {
    for (const register of REGISTERS) yield* untilAnswered<In, Out>({ op: "read", register, steps: [["GET"]] });
  }
  return { clients: REGISTERS.map(client), finish: finish() };
}

const SWAP = "return redis.call('GETSET', KEYS[1], ARGV[1])";

async function send(call: RedisCall, key: string, [command, written]: PipelineStep): Promise<Out[number]> {
  if (command === "GET") return numberIn((await call("GET", key)) ?? 0);
  if (command === "EVAL") return numberIn((await call("EVAL", SWAP, "1", key, String(written))) ?? 0);
  await call(command, key, String(written ?? "message"));
  return "done";
}

/** `noEffect` matches the errors after which the service promises that nothing was done. */
export const redisPipelines = (noEffect: RegExp | undefined): RedisCommands<In, Out> => ({
  operations: { mixed: "EVAL with GET, SET and PUBLISH" },
  async perform(call, key, { register, steps }) {
    const results = await Promise.allSettled(steps.map((step) => send(call, `${key}:${register}`, step)));
    const errors = results.flatMap((result): unknown[] => (result.status === "rejected" ? [result.reason] : []));
    const outcomeOf = (error: unknown) => (noEffect?.test(reasonOf(error)) ? "refused" : "unknown");
    for (const error of errors) if (isDrillError(error, "impossible")) throw error;
    // Failing makes the client connect again. In a cluster, even a replica answers PUBLISH.
    if (results.every(({ status }, n) => status === "rejected" || steps[n]?.[0] === "PUBLISH"))
      throw errors.find((error) => outcomeOf(error) === "unknown") ?? errors[0];
    return results.map((result) => (result.status === "fulfilled" ? result.value : outcomeOf(result.reason)));
  },
});
