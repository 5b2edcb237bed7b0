/**
 * Bounds the time that all clients' new requests take in one turn of the event loop. Node.js reads every socket that is
 * ready before it runs a timer. With thousands of clients and little CPU time that takes seconds, and the renewal of
 * the Lease needs several turns.
 *
 * Node.js also accepts only one connection in a turn. While connections wait, most turns are therefore left to them.
 * Otherwise the clients that are in would keep the others out for minutes.
 */
import { areConnectionsWaiting } from "@coracle/base/accept";
import { Turn } from "../turns.ts";

const TURN_MS = 50;
const TURNS_FOR_CONNECTIONS = 32;

export class RunQueue {
  /** At most one for each connection. */
  readonly #waiting: (() => void)[] = [];
  #turn: Turn | undefined;
  #skippedTurns = 0;

  /** Runs the task now, or else in a later turn, in order. It must not throw. */
  run(task: () => void): void {
    const turn = this.#turn ?? this.#beginTurn();
    if (this.#waiting.length > 0 || turn.isOver() || areConnectionsWaiting()) this.#waiting.push(task);
    else task();
  }

  #beginTurn(): Turn {
    setImmediate(this.#endTurn);
    this.#turn = Turn.byClock(TURN_MS);
    return this.#turn;
  }

  readonly #endTurn = (): void => {
    this.#turn = undefined;
    if (this.#waiting.length === 0) return;
    const turn = this.#beginTurn();
    if (areConnectionsWaiting() && this.#skippedTurns++ < TURNS_FOR_CONNECTIONS) return;
    this.#skippedTurns = 0;
    do this.#waiting.shift()?.();
    while (this.#waiting.length > 0 && !turn.isOver());
  };
}
