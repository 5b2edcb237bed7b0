/** A drill's overload scenario: nothing fails, but the leader gets the largest and slowest valid requests. */
import { DrillError, heavyVerdict } from "@coracle/drill";
import { HeavyCalls } from "@coracle/evm/drill";
import { MojaveError } from "../errors.ts";
import { RPC_PORTS } from "./members.ts";
import { CHAIN_ID, fund } from "./observation.ts";
import type { FaultStep } from "./scenario.ts";

export const heavy: FaultStep = async ({ context, watch: { members }, leader }) => {
  const address = leader.pod.status?.podIP;
  if (!address) throw new DrillError("not-settled", `${leader.name} leads, but has no address.`);
  const endpoint = context.reach({ name: leader.name, address }, RPC_PORTS["mojave-sequencer"]);
  const calls = new HeavyCalls(endpoint, CHAIN_ID, (message) => new MojaveError("refused", message));
  await fund(context, members, { payers: [calls.payer] });
  await context.waitFor("the drill's account to have coins", () => calls.isFunded());
  const otherLeaders = new Set<string>();
  const poll = async (): Promise<void> => {
    const { name = leader.name } = (await members.leader()) ?? {};
    if (name !== leader.name) otherLeaders.add(name);
  };
  // Every wait also polls the Lease, so that a leader that lost it and got it back is noticed too.
  const waitFor: typeof context.waitFor = (what, condition) => context.waitFor(what, () => poll().then(condition));
  const { facts, broken } = await heavyVerdict({ ...context, waitFor }, calls.requests);
  await poll();
  return {
    facts,
    broken: [...broken, ...[...otherLeaders].map((name) => `${name} took the lead from ${leader.name}.`)],
  };
};
