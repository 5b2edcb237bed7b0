/**
 * Logs that a member lacks data. Every member that was down for a while does, and soon has it from a peer. So the
 * command that gives the data up is logged only once waiting has not helped.
 */
import { isWellFormedConsent, type MissingData } from "@coracle/base/integrity";
import type { Logger } from "../logging/types.ts";

/** A peer that serves would have raised the record several times. */
const STANDSTILL_MS = 30_000;

export class LossLog {
  readonly #logger: Logger;
  readonly #configMap: string;
  /** The record whose loss was logged. */
  #warnedOf: string | undefined;
  #loggedConsent: string | undefined;
  #lastMove = { positions: "", atMs: 0 };

  constructor(logger: Logger, configMap: string) {
    this.#logger = logger;
    this.#configMap = configMap;
  }

  /** `positions` are those of the disk and of the record. */
  update(missing: MissingData | undefined, positions: readonly (number | undefined)[], nowMs: number): void {
    if (String(positions) !== this.#lastMove.positions) this.#lastMove = { positions: String(positions), atMs: nowMs };
    if (missing) this.#warn(missing, nowMs - this.#lastMove.atMs >= STANDSTILL_MS);
    else if (this.#warnedOf !== undefined) {
      this.#logger.info("this member serves", { record: this.#warnedOf });
      this.#warnedOf = undefined;
      this.#loggedConsent = undefined;
    }
  }

  #warn({ record, reason, consent, isOnlyCopy }: MissingData, standsStill: boolean): void {
    if (consent === undefined) return;
    if (this.#warnedOf === undefined)
      this.#logger.warn(`this member serves nobody until it has caught up or is restored: ${reason}`);
    this.#warnedOf = record;
    if (consent === this.#loggedConsent || !(standsStill || isOnlyCopy)) return;
    this.#loggedConsent = consent;
    this.#logger.warn(`no peer brings the missing data; look for it before you run "coracle accept-loss": ${reason}`, {
      toAcceptTheLoss: isWellFormedConsent(consent)
        ? `kubectl annotate --overwrite configmap ${this.#configMap} ${consent}`
        : "no command is offered, since the witness is malformed",
    });
  }
}
