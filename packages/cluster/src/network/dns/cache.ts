/**
 * Caches the answers for the cluster's own zone, as CoreDNS does in the configuration of kubeadm: `ttl 30` and `cache
 * 30`.
 */
import type { Answer, Question } from "dns-packet";
import { LruMap } from "../../machinery/lru-map.ts";
import type { Clock } from "../../machinery/types.ts";
import { canonical, type Resolution } from "./resolve.ts";

/** The default of CoreDNS. */
const MAX_ENTRIES = 10_000;

interface Entry {
  readonly resolution: Resolution;
  readonly untilMs: number;
}

/**
 * All clients share one cache, which also contains "no such name". So if somebody asks for a pod's name too early,
 * nobody can find the pod until that answer has expired. A real cluster behaves the same way; so programs that work
 * here don't rely on asking at the right moment.
 */
export class AnswerCache {
  readonly #seconds: number;
  readonly #clock: Clock;
  readonly #entries = new LruMap<Entry>(MAX_ENTRIES);

  constructor(seconds: number, clock: Clock) {
    this.#seconds = seconds;
    this.#clock = clock;
  }

  /**
   * Returns the cached answer with its remaining time to live, or a new one. Undefined for names outside the cluster's
   * zone.
   */
  resolve(question: Question, query: () => Resolution | undefined): Resolution | undefined {
    const key = `${question.type} ${canonical(question.name)}`;
    const now = this.#clock.now();
    const known = this.#entries.peek(key);
    if (known && known.untilMs > now) return withRemainingTtl(known.resolution, question, (known.untilMs - now) / 1000);
    const resolution = query();
    if (!resolution) return undefined;
    this.#entries.set(key, { resolution, untilMs: now + this.#seconds * 1000 });
    return withRemainingTtl(resolution, question, this.#seconds);
  }
}

/** The answer with its remaining time to live, and with the name spelled as in this question. */
function withRemainingTtl(resolution: Resolution, { name }: Question, secondsLeft: number): Resolution {
  const ttl = Math.floor(secondsLeft);
  const asked = canonical(name);
  const adjust = (record: Answer): Answer =>
    record.type === "OPT" ? record : { ...record, ttl, ...(canonical(record.name) === asked && { name }) };
  return {
    ...resolution,
    answers: resolution.answers.map(adjust),
    authorities: resolution.authorities.map(adjust),
    additionals: resolution.additionals.map(adjust),
  };
}
