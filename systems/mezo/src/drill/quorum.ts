/**
 * Scenarios of `coracle drill` with too few connected validators: the chain must stop, and continue by itself
 * afterwards.
 */
import { cutOff, onlyEachOtherPolicy, type ScenarioContext } from "@coracle/drill";
import { resources } from "@coracle/kube";
import type { FaultStep, StepInput } from "./scenario.ts";
import { statefulSetOf, type Validator } from "./validators.ts";

/** A block that already had two thirds of the votes may still be finished in this time. */
const SETTLE_MS = 3000;

/** Checks that no block is made during the hold time. */
async function checkHalted({ context, monitor }: StepInput): Promise<{ readonly broken: readonly string[] }> {
  await context.pause(SETTLE_MS);
  const before = monitor.history.height;
  await context.pause(context.holdMs);
  const newBlocks = monitor.history.height - before;
  return { broken: newBlocks === 0 ? [] : [`${newBlocks} blocks came without two thirds of the validators`] };
}

const namesOf = (validators: readonly Validator[]): readonly string[] => validators.map(({ name }) => name);

async function isolate({ context, validators }: StepInput, side: readonly Validator[]): Promise<() => Promise<void>> {
  const names = namesOf(side);
  const heal = await cutOff(
    context,
    names,
    validators.map(({ pod }) => pod),
    onlyEachOtherPolicy(names),
  );
  context.log(`${names.join(", ")} cut off from the others`);
  return heal;
}

/** Cuts off less than a third of the validators. The others must continue. */
export const isolateMinority: FaultStep = async (input) => {
  const { context, monitor, validators } = input;
  const side = validators.slice(0, Math.max(1, Math.ceil(validators.length / 3) - 1));
  const heal = await isolate(input, side);
  try {
    const before = monitor.history.height;
    await context.pause(context.holdMs);
    const blocks = monitor.history.height - before;
    const broken = blocks === 0 ? ["the others stood still"] : [];
    return { facts: { "cut off": namesOf(side).join(", "), "blocks meanwhile": blocks }, broken };
  } finally {
    await heal();
  }
};

/** Splits the validators so that neither side has two thirds. */
export const splitInHalves: FaultStep = async (input) => {
  const side = input.validators.slice(0, Math.floor(input.validators.length / 2));
  const heal = await isolate(input, side);
  try {
    return { facts: { "cut off": namesOf(side).join(", ") }, ...(await checkHalted(input)) };
  } finally {
    await heal();
  }
};

const resize = ({ kube, namespace }: ScenarioContext, validator: Validator, replicas: number): Promise<unknown> =>
  kube.patch(resources.statefulSets, statefulSetOf(validator), { spec: { replicas } }, { namespace });

/** Stops so many validators that the others have no two thirds. Once one is back, the chain must continue. */
export const stopQuorum: FaultStep = async (input) => {
  const { context, monitor, validators } = input;
  const stopped = validators.slice(0, Math.ceil(validators.length / 3));
  const [first] = stopped as [Validator];
  try {
    for (const validator of stopped) await resize(context, validator, 0);
    await context.waitFor("them to be gone", async () => {
      const left = namesOf(await monitor.validators.refresh());
      return stopped.every(({ name }) => !left.includes(name));
    });
    context.log(`${namesOf(stopped).join(", ")} are gone`);
    const haltVerdict = await checkHalted(input);
    const before = monitor.history.height;
    await resize(context, first, 1);
    await context.waitFor(`blocks with ${first.name}`, () => monitor.history.height > before + 1);
    context.log(`the chain goes on with ${first.name}`);
    return { facts: { gone: namesOf(stopped).join(", "), "goes on with": first.name }, ...haltVerdict };
  } finally {
    for (const validator of stopped) await resize(context, validator, 1);
  }
};
