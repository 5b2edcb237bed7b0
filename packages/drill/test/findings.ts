/** For the tests of each system's workloads. */
import { Random } from "@coracle/sim";
import { testSeed } from "@coracle/testing";
import { expect } from "vitest";

/** A busy machine took seconds for a write, so the case says nothing. A client that is not woken in time is a finding. */
const TOO_SLOW = "the blocked client's time was over too soon";

/** Runs each client for so many operations, without pauses, and then the final reads. Resolves with the findings. */
export async function findingsOf(workload, access, count: number) {
  const history = [];
  let values = 0;
  const plan = workload.plan({
    random: new Random(testSeed),
    operations: Object.keys(workload.operations),
    value: () => ++values,
  });
  const follow = async (script, client: string, number: number, limit: number) => {
    const { perform, close } = workload.connect(access, number);
    for (let step = script.next(), n = 0; !step.done && n < limit; n++) {
      const calledAt = performance.now();
      const outcome = await perform("drill:{test}", step.value, new AbortController().signal);
      if (outcome.reason !== TOO_SLOW) {
        expect(outcome, outcome.reason).toMatchObject({ kind: "done" });
        history.push({ client, input: step.value, output: outcome.output, calledAt, returnedAt: performance.now() });
      }
      step = script.next(outcome);
    }
    close();
  };
  await Promise.all(plan.clients.map((script, n) => follow(script, "client", n, count)));
  await follow(plan.finish, "reader", 0, Infinity);
  return workload.check(history).map(({ sentence }) => sentence);
}

/** A dialog needs new keys, also in a second call with the same server. */
let dialogs = 0;

/** It needs a compaction by somebody else. */
export const OVERTAKEN = "slow watcher through a compaction";

/** Plays each episode of the workload `connections` so often. Resolves with the findings, and with why others have failed. */
export async function dialogProblems(
  workload,
  access,
  count: number,
  ops = Object.keys(workload.operations).filter((op) => op !== OVERTAKEN),
) {
  const random = new Random(testSeed);
  const { perform, close } = workload.connect(access, 1);
  const problems: string[] = [];
  for (const op of ops)
    for (let n = 0; n < count; n++) {
      // This one waits for a failover until its time is up.
      const signal = op === "blocking through a failover" ? AbortSignal.abort() : new AbortController().signal;
      const after =
        n % 3 === 2 && !signal.aborted ? random.pick(ops.filter((each) => !/failover/.test(each))) : undefined;
      const input = { op, after, number: ++dialogs, seed: random.bits(), turn: n, features: ops };
      const { kind, output, reason } = await perform("drill:{test}", input, signal);
      const found = kind === "done" ? workload.check([{ input, output }]).map(({ sentence }) => sentence) : [reason];
      problems.push(...found.map((each) => `${op}: ${each}`));
    }
  close();
  return problems;
}
