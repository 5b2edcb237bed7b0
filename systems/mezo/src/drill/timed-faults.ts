/**
 * Scenarios of `coracle drill` with faults that last for a set time, and planned maintenance. The chain must continue
 * meanwhile.
 */
import {
  blocksDuring,
  type Heal,
  injectedSpec,
  injectFault,
  pausePod,
  restartWorkloads,
  stopWorkload,
} from "@coracle/drill";
import { ownName } from "../names.ts";
import type { FaultStep, StepInput } from "./scenario.ts";
import { statefulSetOf } from "./validators.ts";

const timedFault =
  (begin: (input: StepInput) => Promise<Heal>): FaultStep =>
  async (input) =>
    blocksDuring(input.context, input.monitor.history, await begin(input));

/** A fault of the first validator, which the report names. */
const timedFaultOnOne =
  (begin: (input: StepInput) => Promise<Heal>): FaultStep =>
  async (input) => {
    const verdict = await timedFault(begin)(input);
    return { ...verdict, facts: { validator: input.validators[0].name, ...verdict?.facts } };
  };

export const pause = timedFaultOnOne(({ context, validators }) => pausePod(context, validators[0].pod));

export const injected = (name: Parameters<typeof injectedSpec>[0]): FaultStep =>
  timedFaultOnOne(({ context, validators }) =>
    injectFault(
      context,
      name,
      { ...injectedSpec(name), namespace: context.namespace, pods: [validators[0].name] },
      context.holdMs,
    ),
  );

export const apiUnavailable = timedFault(({ context }) =>
  injectFault(context, "api-away", injectedSpec("api-away"), context.holdMs),
);

/** Votes then report no deposits. */
export const sidecarUnavailable = timedFault(({ context }) =>
  stopWorkload(context, ownName(context, "ethereum-sidecar")),
);

export const restart: FaultStep = ({ context, validators }) => restartWorkloads(context, validators.map(statefulSetOf));
