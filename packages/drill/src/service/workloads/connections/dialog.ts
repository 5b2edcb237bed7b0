/**
 * What the episodes of both protocols share. An episode is one thing that applications do with their connections, with
 * the replies that must follow. A dialog plays one or two at a single member.
 *
 * Any error that an episode does not expect leaves the outcome unknown, and a slow machine must never look like a bug. So
 * silence counts only while the same member acknowledges one write after the other. And whatever a fault could also have
 * caused, such as silence or a closed connection, counts only if the dialog ends the same way again, on new keys.
 */
import { setMaxListeners } from "node:events";
import { setTimeout as delay } from "node:timers/promises";
import { Random } from "@coracle/sim";
import type { DialogInput, DialogOutput, Observation, Rule } from "../../../anomalies/dialogs.ts";
import { matches } from "../../../anomalies/differences.ts";
import type { Round, RoundPlan, Script } from "../../../client-workload.ts";
import { DrillError } from "../../../errors.ts";
import { shuffled } from "../../../plan.ts";
import { timeLimitMs } from "../../../time-limit.ts";
import { type Delivery, inPieces } from "../../delivery.ts";
import type { Call, Commands } from "../client.ts";

export interface Check extends Rule {
  /** Set if a correct member may break it by chance. */
  readonly needsRepeat?: boolean;
}

export interface Episode<Stage> {
  /** How often it is drawn. Default: 4. With 0, it has a client of its own, and lasts as long as it can. */
  readonly weight?: number;
  /** Set if it has a state that is worth keeping through a fault. */
  readonly lingers?: boolean;
  /** Set if other episodes use what it has shown the service to offer. */
  readonly isFeature?: boolean;
  play(stage: Stage): Promise<void>;
}

export type Episodes<Stage> = Readonly<Record<string, Episode<Stage>>>;

/** A protocol's connections for one dialog. */
export interface Stage {
  /** Resolves once the member has acknowledged a write, on a connection that the episodes leave alone. */
  probe(): Promise<unknown>;
  /** Rejects if a deviation may be due to a change of the member's role. */
  confirm(): Promise<unknown>;
  cleanUp(): Promise<unknown>;
}

export const PROBE_EVERY_MS = 500;
const OVERDUE_PROBES = 10;
const LATE_PROBES = 1;
const SPLIT_SHARE = 0.3;

export class Dialog {
  readonly random: Random;
  readonly input: DialogInput;
  /** Aborts at the dialog's end. */
  readonly ended: AbortSignal;
  /** Aborts when the dialog should wait no longer. */
  readonly timeUp: AbortSignal;
  checks = 0;
  /** How many writes the member has acknowledged while a reply was awaited. */
  probes = 0;
  /** Whether the reply that is awaited now is late, though not yet overdue. */
  hasLateReply = false;
  deviation: (Observation & Check) | undefined;
  /** Of the current episode's keys. */
  prefix = "";

  constructor(input: DialogInput, timeUp: AbortSignal, ended: AbortSignal) {
    this.random = new Random(input.seed);
    this.input = input;
    this.ended = ended;
    this.timeUp = AbortSignal.any([timeUp, ended]);
  }

  key = (name: string): string => this.prefix + name;

  has = (feature: string): boolean => this.input.features?.includes(feature) === true;

  drawDelivery = (): Delivery | undefined =>
    this.random.chance(SPLIT_SHARE) ? inPieces(this.random.fork()) : undefined;

  /** A drill on a busy machine has time for few dialogs, and chance would leave some variants out. */
  variant = <T>(list: readonly T[]): T => list[(this.input.turn ?? this.input.seed) % list.length] as T;

  /** Breaks the dialog off if `found` is not what was expected. */
  expect(check: Check, what: string, expected: unknown, found: unknown): void {
    this.checks++;
    if (matches(expected, found)) return;
    const text = JSON.stringify({ ...check, what, expected, found });
    this.deviation ??= JSON.parse(text.replaceAll(JSON.stringify(this.prefix).slice(1, -1), ""));
    throw new DrillError("not-settled", "the answer was wrong");
  }

  /** Keeps the clients' state for the drawn time, in which a fault may come and go. */
  async linger(): Promise<void> {
    const { lingerMs } = this.input;
    if (lingerMs) await delay(lingerMs, undefined, { signal: this.timeUp }).catch(() => {});
  }

  /** Resolves with `reply`, unless the member has served others for seconds without it. */
  async inTime<T>({ probe }: Pick<Stage, "probe">, rule: Rule, what: string, reply: Promise<T>): Promise<T> {
    let isOver = false;
    let timer: NodeJS.Timeout | undefined;
    const watch = async (): Promise<undefined> => {
      for (let served = 0; served < OVERDUE_PROBES; served++) {
        await new Promise((resolve) => {
          timer = setTimeout(resolve, PROBE_EVERY_MS);
        });
        if (this.timeUp.aborted) throw new DrillError("not-settled", "the time was over too soon");
        await probe();
        this.probes++;
        if (isOver) return;
        this.hasLateReply ||= served >= LATE_PROBES;
      }
      const check = { kind: "stuck-client", ...rule, needsRepeat: true };
      this.expect(check, what, "there at once", `missing after ${OVERDUE_PROBES} writes of others`);
    };
    try {
      const result = (await Promise.race([reply, watch()])) as T;
      // The end of a connection is no reply.
      if (!(result instanceof Object && "failure" in result)) this.hasLateReply = false;
      return result;
    } finally {
      isOver = true;
      clearTimeout(timer);
    }
  }

  /** Asks until the answer is yes, or the dialog has ended. */
  async until(isSo: () => Promise<boolean>): Promise<void> {
    for (let pauseMs = 2; !(await isSo()); pauseMs = Math.min(2 * pauseMs, PROBE_EVERY_MS))
      await delay(pauseMs, undefined, { signal: this.ended });
  }
}

const USUAL_WEIGHT = 4;
const SECOND_EPISODE_SHARE = 0.2;
const LINGERS_MS = [2000, 6000, 15_000];
const ENDLESS_MS = 120_000;
/** Enough to find twice that a reply is overdue. */
const DIALOG_MS = 20_000;

/** That takes longer than the time between most faults, so such a dialog is played again. */
const CUT_SHORT = "the time was over before a missing reply was found again";
/** Most fail at once, while no member leads. */
const MAX_REPLAYS = 30;

/** So many dialogs of a round follow each other without a pause, since most of them need no fault to show a bug. */
const EAGER_DIALOGS = 160;

export function planDialogs(episodes: Episodes<never>, round: Round): RoundPlan<DialogInput, DialogOutput> {
  const { random, operations, value } = round;
  const weightOf = (op: string): number => episodes[op]?.weight ?? USUAL_WEIGHT;
  const drawn = operations.flatMap((op) => Array<string>(weightOf(op)).fill(op));
  const deck = [...new Set(drawn)];
  const turns = new Map(operations.map((op) => [op, random.int(1000)]));
  const answered = new Set<string>();
  let eagerLeft = EAGER_DIALOGS;
  const isAccepted = (op: string) => round.accepted?.some((name) => name.toLowerCase() === op.toLowerCase());
  function* play(op: string, rest: Partial<DialogInput>): Script<DialogInput, DialogOutput> {
    const features = [...answered].filter((each) => episodes[each]?.isFeature);
    const input = { op, seed: random.bits(), features, ...rest };
    let outcome = yield { ...input, number: value() };
    const replays = outcome.kind !== "done" && outcome.reason === CUT_SHORT ? MAX_REPLAYS : 0;
    for (let n = 0; n < replays && outcome.kind !== "done"; n++) outcome = yield { ...input, number: value() };
    if (outcome.kind !== "done") return;
    eagerLeft--;
    if (!outcome.output.last && !isAccepted(op)) answered.add(op);
  }
  function* brisk(outlastsEagerness: boolean): Script<DialogInput, DialogOutput> {
    while (drawn.length > 0 && (outlastsEagerness || eagerLeft > 0)) {
      if (deck.length === 0) deck.push(...shuffled(drawn, random));
      const [op, first] = [deck.shift() as string, random.pick(drawn)];
      const after = random.chance(SECOND_EPISODE_SHARE) && answered.has(first) ? first : undefined;
      turns.set(op, 1 + (turns.get(op) ?? 0));
      yield* play(op, { after, turn: turns.get(op), isImmediate: eagerLeft > 0 });
    }
  }
  function* lingering(ops: readonly string[], timesMs: readonly number[]): Script<DialogInput, DialogOutput> {
    while (ops.length > 0) yield* play(random.pick(ops), { lingerMs: random.pick(timesMs) });
  }
  const lasting = drawn.filter((op) => episodes[op]?.lingers);
  const endless = operations.filter((op) => weightOf(op) === 0).map((op) => lingering([op], [ENDLESS_MS]));
  const others = [0, 1, 2].map(() => lingering(lasting, LINGERS_MS));
  return { clients: [...[true, false, false, false].map(brisk), ...others, ...endless] };
}

const cutShort = (): DrillError => new DrillError("not-settled", CUT_SHORT);

const STALL_MS = 3000;

/** Rejects once nothing has happened for a whole time limit, so that a client leaves a member that is cut off. */
async function untilStalled(dialog: Dialog, { access, sent }: Pick<Call<unknown>, "access" | "sent">): Promise<never> {
  const steps = (): number => dialog.checks + dialog.probes + sent.commands.length;
  for (let before = -1; before < steps();) {
    before = steps();
    await delay(timeLimitMs(access, STALL_MS), undefined, { signal: dialog.ended });
  }
  throw new DrillError("unreachable", "the member does not answer");
}

export function dialogCommands<Channel, S extends Stage>(
  episodes: Episodes<S>,
  stageOf: (dialog: Dialog, call: Call<Channel>) => S,
): Commands<Channel, DialogInput, DialogOutput> {
  async function hold(key: string, input: DialogInput, timeUp: AbortSignal, call: Call<Channel>): Promise<Dialog> {
    const end = new AbortController();
    const dialog = new Dialog(input, timeUp, AbortSignal.any([end.signal, call.closed]));
    setMaxListeners(0, dialog.ended);
    const stage = stageOf(dialog, call);
    const stall = input.lingerMs ? [] : [untilStalled(dialog, call)];
    try {
      for (const [n, name] of [input.after, input.op].entries()) {
        dialog.prefix = `${key}.${n}:`;
        if (name) await Promise.race([episodes[name]?.play(stage), ...stall]);
      }
    } catch (error) {
      if (!dialog.deviation) throw dialog.hasLateReply ? cutShort() : error;
      if (!isEndless(input)) await stage.confirm();
    } finally {
      end.abort();
      // The keys of a deviation stay, for whoever looks into it.
      const cleanUp = dialog.deviation ? undefined : stage.cleanUp().catch(() => {});
      await Promise.race([cleanUp, delay(STALL_MS, undefined, { ref: false })]);
    }
    return dialog;
  }
  const isEndless = ({ op }: DialogInput): boolean => episodes[op]?.weight === 0;
  return {
    operations: Object.fromEntries(Object.keys(episodes).map((name) => [name, name])),
    waitMs: ({ lingerMs = 0 }) => lingerMs + DIALOG_MS,
    movesOnAfter: ({ lingerMs }) => lingerMs !== undefined,
    suitsReplica: isEndless,
    // A dialog draws the conduct of its own connections.
    allows: () => false,
    async perform(_, roundKey, input, timeUp, call) {
      if (!call) throw new DrillError("impossible", "it must open connections of its own");
      const key = `${roundKey}:${input.number}`;
      const { checks, deviation } = await hold(key, input, timeUp, call);
      if (!deviation) return { checks };
      const { needsRepeat, ...last } = deviation;
      const repeat = () => hold(`${key}-again`, input, timeUp, call).catch(() => Promise.reject(cutShort()));
      const again = needsRepeat ? (await repeat()).deviation : deviation;
      if (again?.broken === last.broken && again.what === last.what) return { checks, last };
      throw new DrillError("not-settled", "the answer was wrong only once");
    },
  };
}
