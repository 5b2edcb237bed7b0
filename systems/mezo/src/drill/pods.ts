/** Scenarios of `coracle drill` in which one validator's pod fails, or all of them. */
import { type PodFault, replacePods } from "@coracle/drill";
import type { FaultStep } from "./scenario.ts";

export const onOneValidator =
  (fault: (...call: Parameters<PodFault>) => Promise<unknown>): FaultStep =>
  async ({ context, validators: [{ pod, name }] }) => {
    await fault(context, pod);
    return { facts: { validator: name } };
  };

export const outage: FaultStep = async ({ context, validators }) => {
  await replacePods(
    context,
    validators.map(({ pod }) => pod),
    0,
  );
  return undefined;
};
