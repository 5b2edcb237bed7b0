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

/**
 * How long a transaction may wait for a leader. It is longer than a Lease lasts.
 * @limit mojave: how long a node holds a transaction while there is no leader | the client gets an error, and may
 * resend the transaction
 */
const TIMEOUT_MS = 20_000;
const RETRY_MS = 100;
/** If a source is silent this long, the next is asked too. A transaction that arrives twice is mined only once. */
const STAGGER_MS = 1000;
/** Maximum number of transactions in flight. Further ones are refused. */
const MAX_WAITING = 10_000;
/** Maximum number of batches in flight. Transactions that come meanwhile join the next batch. */
const MAX_BATCHES_IN_FLIGHT = 8;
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
  readonly #inFlight = new Map<string, Promise<SubmitResult>>();
  #openBatch: ForwardBatch | undefined;
  #batchesInFlight = 0;
  /** Batches that wait for one of the `MAX_BATCHES_IN_FLIGHT` slots. A finished batch passes its slot on. */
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
    const known = this.#inFlight.get(name);
    if (known) return known;
    if (this.#inFlight.size >= MAX_WAITING)
      return Promise.reject(
        new MojaveError("unreachable", "Too many transactions are waiting here. Send this one again later."),
      );
    const submitted = this.#addToBatch(raw).finally(() => this.#inFlight.delete(name));
    this.#inFlight.set(name, submitted);
    return submitted;
  }

  /** Adds the transaction to the batch that leaves next. */
  async #addToBatch(raw: Bytes): Promise<SubmitResult> {
    const open = this.#openBatch;
    const hasRoom = open && open.raw.length < MAX_SUBMITTED && open.bytes + raw.length <= MAX_BYTES;
    const batch = hasRoom ? open : this.#beginBatch();
    const index = batch.raw.push(raw) - 1;
    batch.bytes += raw.length;
    return (await batch.answers)[index] as SubmitResult;
  }

  #beginBatch(): ForwardBatch {
    const raw: Bytes[] = [];
    const dispatch = async () => {
      await new Promise((resolve) => setImmediate(resolve));
      if (this.#batchesInFlight < MAX_BATCHES_IN_FLIGHT) this.#batchesInFlight++;
      else await new Promise<void>((resolve) => this.#queue.push(resolve));
      if (this.#openBatch === batch) this.#openBatch = undefined;
      return this.#send(raw).finally(() => {
        const next = this.#queue.shift();
        if (next) next();
        else this.#batchesInFlight--;
      });
    };
    const batch: ForwardBatch = { raw, bytes: 0, answers: dispatch() };
    this.#openBatch = batch;
    return batch;
  }

  async #send(raw: readonly Bytes[]): Promise<readonly SubmitResult[]> {
    for (const end = performance.now() + TIMEOUT_MS; ;) {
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
