/** Finds the provers and chooses one for the next batch. */
import { lookup } from "node:dns/promises";
import { isIPv6 } from "node:net";
import { MojaveError } from "../errors.ts";

export type Resolve = (host: string) => Promise<readonly string[]>;

const resolveHost: Resolve = async (host) => (await lookup(host, { all: true })).map(({ address }) => address);

/** Parses a comma-separated list of URLs. Throws `config`. */
export function proverAddresses(list: string): readonly URL[] {
  const urls = list.split(",").map((entry) => entry.trim());
  return urls.filter(Boolean).map((text) => {
    const url = URL.canParse(text) ? new URL(text) : undefined;
    if (url?.protocol === "http:" || url?.protocol === "https:") return url;
    throw new MojaveError(
      "config",
      `${text.slice(0, 100)} is not a prover: --prover.address takes URLs, such as http://127.0.0.1:3900`,
    );
  });
}

const FIRST_BACKOFF_MS = 1000;
const MAX_BACKOFF_MS = 60_000;

interface ProverRecord {
  jobs: number;
  failures: number;
  retryAt: number;
}

/** The provers among which the leader spreads its jobs. */
export class ProverPool {
  readonly #urls: readonly URL[];
  readonly #resolve: Resolve;
  readonly #records = new Map<string, ProverRecord>();

  constructor(urls: readonly URL[], resolve: Resolve = resolveHost) {
    this.#urls = urls;
    this.#resolve = resolve;
  }

  /** Whether any prover was found when names were last resolved. */
  isAnyKnown = false;

  /** The least loaded prover that is not in backoff. Undefined if there is none. */
  async next(now: number): Promise<string | undefined> {
    const all = await this.resolveAll();
    this.isAnyKnown = all.length > 0;
    for (const [address, { jobs, retryAt }] of this.#records)
      if (jobs === 0 && retryAt <= now && !all.includes(address)) this.#records.delete(address);
    const ready = all.filter((address) => this.#recordOf(address).retryAt <= now);
    const load = (address: string) => this.#recordOf(address).jobs + this.#recordOf(address).failures;
    return ready.sort((a, b) => load(a) - load(b))[0];
  }

  /** Runs work that uses a prover. A prover that fails is skipped, with exponential backoff. */
  async use<T>(address: string, work: () => Promise<T>, now: () => number): Promise<T> {
    const result = await this.probe(address, work, now);
    this.#recordOf(address).failures = 0;
    return result;
  }

  /** Like `use`, but success does not reset the backoff: a prover that answers may still fail every proof. */
  async probe<T>(address: string, work: () => Promise<T>, now: () => number): Promise<T> {
    const record = this.#recordOf(address);
    record.jobs++;
    try {
      return await work();
    } catch (error) {
      record.retryAt = now() + Math.min(FIRST_BACKOFF_MS * 2 ** record.failures, MAX_BACKOFF_MS);
      record.failures++;
      throw error;
    } finally {
      record.jobs--;
    }
  }

  #recordOf(address: string): ProverRecord {
    const known = this.#records.get(address) ?? { jobs: 0, failures: 0, retryAt: 0 };
    this.#records.set(address, known);
    return known;
  }

  /**
   * Resolves host names. Each address is a separate prover. With https, the name itself is used, because certificates
   * are valid only for names.
   */
  async resolveAll(): Promise<string[]> {
    const found = await Promise.all(
      this.#urls.map(async (url) => {
        if (url.protocol === "https:") return [url.href];
        const hosts = await this.#resolve(url.hostname.replace(/^\[(.*)\]$/, "$1")).catch(() => []);
        return hosts.map((host) => {
          const entry = new URL(url);
          entry.hostname = isIPv6(host) ? `[${host}]` : host;
          return entry.href;
        });
      }),
    );
    return [...new Set(found.flat())];
  }
}
