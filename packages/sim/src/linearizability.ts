/**
 * Checks whether a history is linearizable. Uses the search of Wing and Gong with Lowe's cache of visited states
 * ("Testing for linearizability", 2017). Each key is checked separately: a history is linearizable if and only if the
 * part of each object is (Herlihy and Wing, 1990).
 */

/** One operation of a client. */
export interface Operation<In, Out> {
  readonly client: string;
  readonly key: string;
  readonly input: In;
  /**
   * When it was called and when it returned, on one clock. Infinity if it never returned: it may then have taken effect
   * at any time after the call, or never.
   */
  readonly calledAt: number;
  readonly returnedAt: number;
  /** What it returned; undefined if it never did. */
  readonly output: Out | undefined;
  /** The server that was asked, if that is known. It is for reports: the check does not use it. */
  readonly member?: string | undefined;
}

/** How a single copy of the object behaves, one operation at a time. `print` must give each `State` its own text. */
export interface Model<State, In, Out> {
  readonly initial: State;
  /**
   * Returns the state after `input`, or undefined if `state` could not have produced `output`. `output` is undefined
   * for an operation that never returned.
   */
  step(state: State, input: In, output: Out | undefined): { readonly state: State } | undefined;
  print(state: State): string;
  /**
   * For an object whose answers reveal their order, as a counter's do. Of the operations that may come next, the check
   * then tries only one with the lowest rank. Otherwise it may try every subset of the concurrent ones.
   */
  rank?(input: In, output: Out | undefined): number;
}

export type Verdict<In, Out> =
  | { readonly isLinearizable: true }
  /**
   * `operations` are those of one key, up to the first return that can't be explained. This is the shortest failing
   * prefix of the history.
   */
  | { readonly isLinearizable: false; readonly key: string; readonly operations: readonly Operation<In, Out>[] };

/** The search of that key has used up its steps. Its history may be linearizable or not. */
export interface Undecided {
  readonly isLinearizable: undefined;
  readonly key: string;
}

export interface SearchLimit {
  /** For each key. A step tries one operation, or takes one back, so the result is the same on every machine. */
  readonly maxSteps: number;
  /** Called after every 100,000 steps, with those of the current key so far. */
  readonly onProgress?: ((steps: number) => void) | undefined;
}

/** Without a limit, time and memory may grow exponentially with the number of concurrent operations. */
export function checkLinearizable<State, In, Out>(
  history: readonly Operation<In, Out>[],
  model: Model<State, In, Out>,
): Verdict<In, Out>;
export function checkLinearizable<State, In, Out>(
  history: readonly Operation<In, Out>[],
  model: Model<State, In, Out>,
  limit: SearchLimit,
): Verdict<In, Out> | Undecided;
export function checkLinearizable<State, In, Out>(
  history: readonly Operation<In, Out>[],
  model: Model<State, In, Out>,
  limit: SearchLimit = { maxSteps: Infinity },
): Verdict<In, Out> | Undecided {
  let undecided: Undecided | undefined;
  for (const [key, operations] of operationsByKey(history)) {
    const mayStep = stepCounter(limit);
    const stuckAt = search(operations, model, mayStep);
    if (stuckAt === OUT_OF_STEPS) undecided ??= { isLinearizable: undefined, key };
    else if (stuckAt !== undefined)
      return { isLinearizable: false, key, operations: shortestBadPrefix(operations, model, stuckAt, mayStep) };
  }
  return undecided ?? { isLinearizable: true };
}

const OUT_OF_STEPS = "out of steps";
const PROGRESS_STEPS = 100_000;

/** Returns a function that counts a step, and tells whether the limit allows it. */
function stepCounter({ maxSteps, onProgress }: SearchLimit): () => boolean {
  let steps = 0;
  return () => {
    if (++steps % PROGRESS_STEPS === 0) onProgress?.(steps);
    return steps <= maxSteps;
  };
}

/** Groups operations by key. Keys are independent: a history is linearizable if that of each key is. */
export function operationsByKey<In, Out>(history: readonly Operation<In, Out>[]): Map<string, Operation<In, Out>[]> {
  const groups = new Map<string, Operation<In, Out>[]>();
  for (const operation of history) {
    const group = groups.get(operation.key);
    if (group) group.push(operation);
    else groups.set(operation.key, [operation]);
  }
  return groups;
}

/**
 * Finds the shortest failing prefix by bisection: every prefix of a linearizable history is linearizable. It mostly ends
 * at `stuckAt` or soon after, so the steps from there start small and double. Once the limit is reached, it is the
 * shortest that is known to fail.
 */
function shortestBadPrefix<State, In, Out>(
  operations: readonly Operation<In, Out>[],
  model: Model<State, In, Out>,
  stuckAt: number,
  mayStep: () => boolean,
) {
  const ends = operations
    .map((operation) => operation.returnedAt)
    .filter(Number.isFinite)
    .sort((a, b) => a - b);
  let low = ends.indexOf(stuckAt);
  let high = ends.length - 1;
  for (let step = 1; low < high; step *= 2) {
    const middle = Math.min(low + step - 1, (low + high) >> 1);
    const result = search(prefixOf(operations, ends[middle] as number), model, mayStep);
    if (result === OUT_OF_STEPS) break;
    if (result === undefined) low = middle + 1;
    else high = middle;
  }
  return prefixOf(operations, ends[high] as number);
}

function prefixOf<In, Out>(operations: readonly Operation<In, Out>[], end: number): Operation<In, Out>[] {
  return operations
    .filter((operation) => operation.calledAt <= end)
    .map((operation) =>
      operation.returnedAt <= end ? operation : { ...operation, returnedAt: Infinity, output: undefined },
    );
}

interface Event<In, Out> {
  readonly id: number;
  readonly operation: Operation<In, Out>;
  /** This call's return event. Undefined if the operation never returned, and in return events. */
  readonly end: Event<In, Out> | undefined;
  readonly isCall: boolean;
  readonly time: number;
  previous: Event<In, Out> | undefined;
  next: Event<In, Out> | undefined;
}

/**
 * Backtracking search. Takes any call before the first remaining return that the model accepts as the next operation,
 * removes it from the list, and starts again at the head. `stack` holds these choices, and `linearized` their bits.
 * Returns undefined if there is a linearization, and otherwise the time of the first return that no order gets past.
 */
function search<State, In, Out>(
  operations: readonly Operation<In, Out>[],
  model: Model<State, In, Out>,
  mayStep: () => boolean,
): number | undefined | typeof OUT_OF_STEPS {
  const head = eventListOf(operations);
  if (model.rank) return followRanks(head, model);
  const twins = earlierTwins(head);
  const linearized = new Bitset(operations.length);
  const visited = new Set<string>();
  const stack: { readonly event: Event<In, Out>; readonly state: State }[] = [];
  let { initial: state } = model;
  let returnsLeft = operations.filter((operation) => Number.isFinite(operation.returnedAt)).length;
  let event = head.next;
  let stuckAt = -Infinity;
  while (returnsLeft > 0) {
    if (!mayStep()) return OUT_OF_STEPS;
    const twin = event && twins.get(event);
    const mayBeNext = event?.isCall && (twin === undefined || linearized.has(twin));
    const stepped = event && mayBeNext ? model.step(state, event.operation.input, event.operation.output) : undefined;
    if (event && stepped && markIfUnvisited(linearized, event.id, model.print(stepped.state), visited)) {
      stack.push({ event, state });
      state = stepped.state;
      linearized.flip(event.id);
      if (event.end) returnsLeft--;
      lift(event);
      event = head.next;
    } else if (event?.isCall) event = event.next;
    else {
      // Nothing chosen so far explains this return: undo the last choice.
      const last = stack.pop();
      stuckAt = Math.max(stuckAt, event?.time ?? stuckAt);
      if (!last) return stuckAt;
      state = last.state;
      linearized.flip(last.event.id);
      if (last.event.end) returnsLeft++;
      unlift(last.event);
      event = last.event.next;
    }
  }
  return undefined;
}

/**
 * Operations that never returned and have the identical input are interchangeable, so they are tried only in the order
 * of their calls. Maps each to the id of the one before it.
 */
function earlierTwins<In, Out>(head: Event<In, Out>): Map<Event<In, Out>, number> {
  const twins = new Map<Event<In, Out>, number>();
  const lastWith = new Map<In, number>();
  for (let event = head.next; event; event = event.next) {
    if (!event.isCall || event.end) continue;
    const earlier = lastWith.get(event.operation.input);
    if (earlier !== undefined) twins.set(event, earlier);
    lastWith.set(event.operation.input, event.id);
  }
  return twins;
}

/** Like `search`, for a model with `rank`, which leaves no choice. */
function followRanks<State, In, Out>(head: Event<In, Out>, model: Model<State, In, Out>): number | undefined {
  const rankOf = ({ operation }: Event<In, Out>) => model.rank?.(operation.input, operation.output) ?? 0;
  for (let state = model.initial; head.next;) {
    let lowest = head.next;
    let event: Event<In, Out> | undefined = lowest;
    for (; event?.isCall; event = event.next) if (rankOf(event) < rankOf(lowest)) lowest = event;
    const stepped = model.step(state, lowest.operation.input, lowest.operation.output);
    if (stepped) state = stepped.state;
    else if (lowest.end) return event?.time;
    lift(lowest);
  }
  return undefined;
}

/** Calls and returns in order of time. At equal times, calls come first, which treats the operations as concurrent. */
function eventListOf<In, Out>(operations: readonly Operation<In, Out>[]): Event<In, Out> {
  const events: Event<In, Out>[] = [];
  for (const [id, operation] of operations.entries()) {
    const links = { previous: undefined, next: undefined };
    const hasReturned = Number.isFinite(operation.returnedAt);
    const end = hasReturned
      ? { id, operation, end: undefined, isCall: false, time: operation.returnedAt, ...links }
      : undefined;
    events.push({ id, operation, end, isCall: true, time: operation.calledAt, ...links });
    if (end) events.push(end);
  }
  events.sort((a, b) => a.time - b.time || Number(b.isCall) - Number(a.isCall));
  const head: Event<In, Out> = {
    id: -1,
    operation: undefined as never,
    end: undefined,
    isCall: false,
    time: 0,
    previous: undefined,
    next: undefined,
  };
  let last = head;
  for (const event of events) {
    last.next = event;
    event.previous = last;
    last = event;
  }
  return head;
}

/** Takes a call and its return out of the list. `unlift` puts them back; both names are the paper's. */
function lift<In, Out>(event: Event<In, Out>): void {
  unlink(event);
  if (event.end) unlink(event.end);
}

function unlift<In, Out>(event: Event<In, Out>): void {
  if (event.end) relink(event.end);
  relink(event);
}

function unlink<In, Out>({ previous, next }: Event<In, Out>): void {
  if (previous) previous.next = next;
  if (next) next.previous = previous;
}

function relink<In, Out>(event: Event<In, Out>): void {
  if (event.previous) event.previous.next = event;
  if (event.next) event.next.previous = event;
}

/**
 * The set of linearized operations. In a long history, most of its words are all ones or all zeros. It tracks the range
 * in between, so that a step of the search costs no more in a long history than in a short one.
 */
class Bitset {
  readonly #words: Uint32Array;
  #from = 0;
  #to = 0;

  constructor(size: number) {
    this.#words = new Uint32Array(Math.ceil(size / 32));
  }

  has(id: number): boolean {
    return ((this.#words[id >> 5] as number) & (1 << (id & 31))) !== 0;
  }

  flip(id: number): void {
    const at = id >> 5;
    this.#words[at] = (this.#words[at] as number) ^ (1 << (id & 31));
    this.#from = Math.min(this.#from, at);
    this.#to = Math.max(this.#to, at + 1);
  }

  /** Equal for equal sets, and only for those. */
  cacheKey(): string {
    while (this.#words[this.#from] === 0xffffffff) this.#from++;
    while (this.#to > this.#from && this.#words[this.#to - 1] === 0) this.#to--;
    let key = `${this.#from}`;
    for (let at = this.#from; at < this.#to; at++) key += `,${this.#words[at]}`;
    return key;
  }
}

function markIfUnvisited(linearized: Bitset, id: number, state: string, visited: Set<string>): boolean {
  linearized.flip(id);
  const cacheKey = `${linearized.cacheKey()}|${state}`;
  linearized.flip(id);
  if (visited.has(cacheKey)) return false;
  visited.add(cacheKey);
  return true;
}

/** A register per key, which is `undefined` until it is written. */
export type RegisterInput = { readonly type: "read" } | { readonly type: "write"; readonly value: string };

export const registerModel: Model<string | undefined, RegisterInput, string | undefined | "ok"> = {
  initial: undefined,
  step(state, input, output) {
    if (input.type === "write") return { state: input.value };
    return output === state ? { state } : undefined;
  },
  print: (state) => (state === undefined ? "-" : `=${state}`),
};
