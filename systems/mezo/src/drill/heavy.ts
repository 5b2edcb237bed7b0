/**
 * The scenario `heavy` of `coracle drill`: nothing fails, but one validator gets the largest and slowest valid
 * requests.
 */
import { DrillError, heavyVerdict } from "@coracle/drill";
import { HeavyCalls } from "@coracle/evm/drill";
import { readFunder } from "./installation.ts";
import { FUNDS } from "./observation.ts";
import type { FaultStep } from "./scenario.ts";
import { RPC_PORT } from "./validators.ts";

export const heavy: FaultStep = async ({ context, monitor: { chain, payments }, validators: [validator] }) => {
  const address = validator.pod.status?.podIP;
  if (!address) throw new DrillError("not-settled", `${validator.name} has no address.`);
  const endpoint = context.reach({ name: validator.name, address }, RPC_PORT);
  const calls = new HeavyCalls(endpoint, chain.evmChainId, (message) => new DrillError("not-settled", message));
  await payments.fund((await readFunder(context)).privateKey, FUNDS, validator, [calls.payer]);
  await context.waitFor("the drill's account to have coins", () => calls.isFunded());
  return heavyVerdict(context, calls.requests);
};
