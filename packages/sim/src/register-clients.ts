/** Clients of a simulated group that stores registers, and the history of what they saw. */
import type { Operation, RegisterInput } from "./linearizability.ts";
import type { Random } from "./random.ts";
import type { Scheduler } from "./scheduler.ts";

const KEYS = ["x", "y", "z"];
const READ_PROBABILITY = 0.4;

/** A write. Each has its own id. */
export interface RegisterWrite {
  readonly id: number;
  readonly key: string;
  readonly value: string;
}

/** `refused`: the write certainly did not take effect. */
export type WriteOutcome = "ok" | "refused" | "unknown";

/** The group as clients see it. `Target` is whatever a request is sent to. A request may never be answered. */
export interface RegisterService<Target> {
  /** The targets that a client may try now. */
  targets(): readonly Target[];
  write(target: Target, write: RegisterWrite, answer: (outcome: WriteOutcome) => void): void;
  /** Answers with the value read; never answers if it can't be read. */
  read(target: Target, key: string, answer: (value: string | undefined) => void): void;
}

export interface RegisterClientsOptions {
  /** How long a client waits for an answer before it gives up. */
  readonly timeoutMs: number;
  /** Longest pause between two requests of one client. */
  readonly pauseMs: number;
  /** Whether a client stays with a target that has answered it. */
  readonly staysWithGood: boolean;
}

export class RegisterClients<Target> {
  readonly history: Operation<RegisterInput, string | undefined>[] = [];
  /** Ids of the writes that a client was told had succeeded. */
  readonly acknowledged = new Set<number>();
  readonly #scheduler: Scheduler;
  readonly #random: Random;
  readonly #service: RegisterService<Target>;
  readonly #options: RegisterClientsOptions;
  #nextId = 1;
  #isOver = false;
  #pendingRequests = 0;

  constructor(scheduler: Scheduler, random: Random, service: RegisterService<Target>, options: RegisterClientsOptions) {
    this.#scheduler = scheduler;
    this.#random = random;
    this.#service = service;
    this.#options = options;
  }

  start(count: number): void {
    for (let i = 0; i < count; i++) this.#runClient(`c${i}`);
  }

  stop(): void {
    this.#isOver = true;
  }

  /** Whether every request so far was answered or given up, so that the history is complete. */
  get isIdle(): boolean {
    return this.#pendingRequests === 0;
  }

  /** Runs one client, which does one operation after the other. */
  #runClient(name: string): void {
    const random = this.#random.fork();
    const { pauseMs, staysWithGood } = this.#options;
    let target: Target | undefined;
    const scheduleNext = (hasSucceeded: boolean): void => {
      if (!hasSucceeded || !staysWithGood) target = undefined;
      this.#scheduler.after(random.between(1, pauseMs), next);
    };
    const next = (): void => {
      if (this.#isOver) return;
      const targets = this.#service.targets();
      if (targets.length === 0) scheduleNext(false);
      else {
        const isRead = random.chance(READ_PROBABILITY);
        target ??= random.pick(targets);
        const key = random.pick(KEYS);
        if (isRead) this.#read(name, target, key, scheduleNext);
        else this.#write(name, target, key, scheduleNext);
      }
    };
    next();
  }

  #write(client: string, target: Target, key: string, scheduleNext: (hasSucceeded: boolean) => void): void {
    const id = this.#nextId++;
    const value = `v${id}`;
    const calledAt = this.#scheduler.now;
    this.#call<WriteOutcome>(
      (answer) => this.#service.write(target, { id, key, value }, answer),
      (outcome = "unknown") => {
        const isOk = outcome === "ok";
        if (isOk) this.acknowledged.add(id);
        const response = { returnedAt: isOk ? this.#scheduler.now : Infinity, output: isOk ? "ok" : undefined };
        if (outcome !== "refused")
          this.history.push({ client, key, input: { type: "write", value }, calledAt, ...response });
        scheduleNext(isOk);
      },
    );
  }

  #read(client: string, target: Target, key: string, scheduleNext: (hasSucceeded: boolean) => void): void {
    const calledAt = this.#scheduler.now;
    this.#call<{ readonly value: string | undefined }>(
      (answer) => this.#service.read(target, key, (value) => answer({ value })),
      (result) => {
        const returnedAt = this.#scheduler.now;
        if (result)
          this.history.push({ client, key, input: { type: "read" }, calledAt, returnedAt, output: result.value });
        scheduleNext(result !== undefined);
      },
    );
  }

  /** Sends a request with 0.1 to 5 ms of latency each way. The result is undefined after the timeout. */
  #call<R>(request: (answer: (result: R) => void) => void, done: (result: R | undefined) => void): void {
    let isDone = false;
    this.#pendingRequests++;
    const finish = (result: R | undefined): void => {
      if (isDone) return;
      isDone = true;
      this.#pendingRequests--;
      cancelTimeout();
      done(result);
    };
    const cancelTimeout = this.#scheduler.after(this.#options.timeoutMs, () => finish(undefined));
    this.#scheduler.after(this.#random.between(0.1, 5), () =>
      request((result) => this.#scheduler.after(this.#random.between(0.1, 5), () => finish(result))),
    );
  }
}
