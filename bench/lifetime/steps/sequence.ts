/**
 * Draws, prints and parses a run's steps. Pure. A step is written `NAME[:ARGUMENT,...][!MISHAP]`, and two that overlap
 * are joined by `+`. A step of weather.ts can be a mishap too.
 */
import type { Random } from "@coracle/sim";
import { MISHAPS, type MishapName } from "./life.ts";
import { swarmWeightOf } from "./swarm.ts";
import { type Argument, STEPS, type State, type Step } from "./table.ts";
import { formatUsage, matchesUsage, membersIn } from "./usage.ts";
import { WEATHER } from "./weather.ts";

export interface Action {
  readonly name: string;
  readonly args: readonly Argument[];
  readonly mishap?: MishapName | Action | undefined;
}

/** The actions of each step. */
export type Sequence = readonly (readonly Action[])[];

export const FIRST_MEMBERS = 3;
const OVERLAP_SHARE = 0.35;
const MISHAP_SHARE = 0.45;
/** Of a swarm's mishaps. */
const WEATHER_SHARE = 0.5;

export const stepOf = ({ name }: Action): Step => STEPS[name] as Step;
const mayMeetMishap = ({ kind }: Step): boolean => kind === "command" || kind === "loss" || kind === "move";
const suits = ({ store }: Step, { name }: State["store"]): boolean => (store ?? name) === name;

function formatAction({ name, args, mishap }: Action): string {
  const own = args.length > 0 ? `${name}:${args}` : name;
  return mishap ? `${own}!${typeof mishap === "string" ? mishap : formatAction(mishap)}` : own;
}

export const formatSequence = (sequence: Sequence): string =>
  sequence.map((actions) => actions.map(formatAction).join("+")).join(" ");

function parseAction(text: string): Action {
  const [, name = "", args, given] = /^([\w-]+)(?::([\w,]+))?(?:!([^!]+))?$/.exec(text) ?? [];
  const isWeather = given !== undefined && Object.hasOwn(WEATHER, given.replace(/:.*/, ""));
  const mishap = isWeather ? parseAction(given) : MISHAPS.find((each) => each === given);
  if (!Object.hasOwn(STEPS, name))
    throw new RangeError(`"${text}" is no step. Steps: ${Object.keys(STEPS).join(", ")}.`);
  if (given && !mishap)
    throw new RangeError(`"${given}" is no mishap. Mishaps: ${[...MISHAPS, ...Object.keys(WEATHER)].join(", ")}.`);
  const step = STEPS[name] as Step;
  if (!matchesUsage(args ?? "", step.usage))
    throw new RangeError(`"${text}" is not like ${formatUsage(name, step.usage)}.`);
  if (mishap && !mayMeetMishap(step)) throw new RangeError(`"${name}" takes no mishap.`);
  return { name, args: args?.split(",") ?? [], mishap };
}

export const parseSequence = (text: string): Sequence =>
  text.match(/\S+/g)?.map((step) => step.split("+").map(parseAction)) ?? [];

function firstState(store: State["store"], weights?: State["weights"]): State {
  const flags = { mayShard: false, isAgentAway: false, hasGuard: false, canUndo: false };
  return { store, members: FIRST_MEMBERS, shards: 0, snapshots: 0, files: 0, moments: 1, ...flags, weights };
}

/** Throws unless the text has steps, all for this store and for members that it has by then. */
export function checkSequence(store: State["store"], text: string): void {
  const sequence = parseSequence(text);
  if (sequence.length === 0) throw new RangeError("No step is named.");
  let state = firstState(store);
  for (const actions of sequence) {
    for (const action of actions.flatMap((each) => (typeof each.mishap === "object" ? [each, each.mishap] : each))) {
      const [step, shown] = [stepOf(action), formatAction(action)];
      if (!suits(step, store)) throw new RangeError(`"${shown}" is only for --system ${step.store}.`);
      if (membersIn(action.args, step.usage).some((ordinal) => ordinal >= state.members))
        throw new RangeError(`At "${shown}", the store has only the members 0 to ${state.members - 1}.`);
    }
    state = stateAfter(state, actions);
  }
}

/** The first two steps make something to go back to. With `upgrades`, the third is the upgrade. */
export function drawSequence(
  store: State["store"],
  length: number,
  random: Random,
  upgrades = false,
  weights?: State["weights"],
): Sequence {
  const sequence = [...parseSequence(`snapshot backup-file ${upgrades ? "upgrade" : ""}`)];
  const isAboutShards = Boolean(weights?.["old-shard"] || weights?.["empty-shard"]);
  const shardsFrom = store.name === "kvstore" ? length * random.between(0.3, 0.6) : Infinity;
  const first = firstState(store, weights);
  while (sequence.length < length) {
    const mayShard = isAboutShards || sequence.length >= shardsFrom;
    sequence.push(drawStep({ ...sequence.reduce(stateAfter, first), mayShard }, random));
  }
  return sequence.slice(0, length);
}

function stateAfter(before: State, actions: readonly Action[]): State {
  const apply = (state: State, action: Action): State => ({
    ...state,
    ...stepOf(action).after?.(state, ...action.args),
  });
  const state = actions.reduce(apply, { ...before, canUndo: false });
  return {
    ...state,
    canUndo: state.canUndo && actions.length === 1,
    moments: state.moments + Number(!state.isAgentAway),
  };
}

function drawStep(state: State, random: Random): Action[] {
  const action = drawAction(state, random, () => true);
  const step = stepOf(action);
  if (step.kind === "command" && random.chance(OVERLAP_SHARE)) return drawOverlap(state, random, action);
  return [
    mayMeetMishap(step) && random.chance(MISHAP_SHARE) ? { ...action, mishap: drawMishap(state, random) } : action,
  ];
}

/** Weather comes whichever steps the swarm has. */
function drawMishap(state: State, random: Random): MishapName | Action {
  if (!state.weights || !random.chance(WEATHER_SHARE)) return random.pick(MISHAPS);
  const weights = Object.fromEntries(Object.entries(WEATHER).map(([name, step]) => [name, swarmWeightOf(step)]));
  return drawAction({ ...state, weights }, random, (name) => name in WEATHER);
}

/** No operator asks for two sizes at once, or for the disk of a member that is being removed. */
function drawOverlap(state: State, random: Random, first: Action): Action[] {
  const concernsMembers = (name: string): boolean => ["members", "reshard", "replace-disk"].includes(name);
  const fits = (name: string, { kind }: Step): boolean =>
    (kind === "command" || kind === "event") && !(concernsMembers(name) && concernsMembers(first.name));
  return [first, drawAction(state, random, fits)];
}

function drawAction(state: State, random: Random, fits: (name: string, step: Step) => boolean): Action {
  const lots = Object.entries(STEPS)
    .filter(([name, step]) => fits(name, step) && suits(step, state.store) && (step.when?.(state) ?? true))
    .flatMap(([name, { weight = 1 }]) => Array<string>(state.weights?.[name] ?? weight).fill(name));
  const name = random.pick(lots.length > 0 ? lots : ["failover"]);
  return { name, args: STEPS[name]?.draw?.(state, random) ?? [] };
}
