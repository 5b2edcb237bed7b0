/**
 * Forwards transactions to the leader through the node's peers (sources). Each source either leads, knows the leader,
 * or forwards them again.
 */
import { pause } from "@coracle/base/async";
import { type Bytes, keccak256, toHex } from "@coracle/evm";
import { MojaveError, messageOf } from "../errors.ts";
import type { FeedClient } from "../feed/connect.ts";
import { MAX_REQUEST_BYTES, MAX_SUBMITTED } from "../feed/protocol.ts";
import type { SubmitResult } from "../feed/source.ts";
import { firstAnswer } from "./first-answer.ts";

type Clients = () => readonly Pick<FeedClient, "submit">[];

/** How long a transaction may wait for a leader. It is longer than a Lease lasts. */
const TIMEOUT_MS = 20_000;
const RETRY_MS = 100;
/**
 * If a source is silent for this long, the next one is asked too. That is safe, since a transaction that arrives twice
 * is mined only once.
 */
const STAGGER_MS = 1000;
/** The most transactions on their way. Further ones are refused. */
const MAX_WAITING = 10_000;
/** The most bundles on their way. Transactions that come meanwhile join the next bundle. */
const MAX_TRAVELLING = 8;
const MAX_BYTES = MAX_REQUEST_BYTES / 2;

interface ForwardBatch {
  readonly raw: Bytes[];
  bytes: number;
  readonly answers: Promise<readonly SubmitResult[]>;
}

export class Forwarder {
  readonly #clients: Clients;
  /**
   * Transactions on their way, by hash. If the same one comes again, its sender gets the same answer. This also ends
   * loops between nodes that forward to each other.
   */
  readonly #coming = new Map<string, Promise<SubmitResult>>();
  #bundle: ForwardBatch | undefined;
  #travelling = 0;
  readonly #queue: (() => void)[] = [];

  constructor(clients: Clients) {
    this.#clients = clients;
  }

  /**
   * Resolves once the transaction can no longer be lost, or was refused. Rejects with `unreachable` if there is no
   * leader for too long; the transaction may then still be mined.
   */
  submit(raw: Bytes): Promise<SubmitResult> {
    const name = toHex(keccak256(raw));
    const known = this.#coming.get(name);
    if (known) return known;
    if (this.#coming.size >= MAX_WAITING)
      return Promise.reject(
        new MojaveError("unreachable", "Too many transactions are waiting here. Send this one again later."),
      );
    const submitted = this.#join(raw).finally(() => this.#coming.delete(name));
    this.#coming.set(name, submitted);
    return submitted;
  }

  /** Adds the transaction to the bundle that leaves next. */
  async #join(raw: Bytes): Promise<SubmitResult> {
    const open = this.#bundle;
    const hasRoom = open && open.raw.length < MAX_SUBMITTED && open.bytes + raw.length <= MAX_BYTES;
    const bundle = hasRoom ? open : this.#begin();
    const index = bundle.raw.push(raw) - 1;
    bundle.bytes += raw.length;
    return (await bundle.answers)[index] as SubmitResult;
  }

  #begin(): ForwardBatch {
    const raw: Bytes[] = [];
    const leave = async () => {
      await new Promise((resolve) => setImmediate(resolve));
      if (this.#travelling < MAX_TRAVELLING) this.#travelling++;
      else await new Promise<void>((resolve) => this.#queue.push(resolve));
      if (this.#bundle === bundle) this.#bundle = undefined;
      return this.#send(raw).finally(() => {
        const next = this.#queue.shift();
        if (next) next();
        else this.#travelling--;
      });
    };
    const bundle: ForwardBatch = { raw, bytes: 0, answers: leave() };
    this.#bundle = bundle;
    return bundle;
  }

  async #send(raw: readonly Bytes[]): Promise<readonly SubmitResult[]> {
    for (const end = performance.now() + TIMEOUT_MS; ; ) {
      try {
        return await firstAnswer(
          this.#clients().map((client) => () => client.submit(raw)),
          STAGGER_MS,
        );
      } catch (error) {
        if (performance.now() > end)
          throw new MojaveError(
            "unreachable",
            `No sequencer has taken the transaction. Send the same again: it is mined once. The last answer: ${messageOf(error)}`,
            { cause: error },
          );
        await pause(RETRY_MS);
      }
    }
  }
}
