/** The set of health checks behind a liveness or readiness probe. */
import { messageOf } from "../errors.ts";
import type { HealthCheck, HealthReport } from "./types.ts";

/** A check that takes longer fails, because probes have short timeouts themselves. */
const CHECK_TIMEOUT_MS = 1000;

/** Runs named checks together. */
export class Checks {
  readonly #checks = new Map<string, HealthCheck>();

  /** Adds a check. It replaces an earlier one of the same name. */
  add(name: string, check: HealthCheck): () => void {
    this.#checks.set(name, check);
    return () => {
      if (this.#checks.get(name) === check) this.#checks.delete(name);
    };
  }

  async run(): Promise<HealthReport> {
    const results = await Promise.all(
      [...this.#checks].map(async ([name, check]) => [name, await reasonOf(check)] as const),
    );
    const status = results.every(([, reason]) => reason === undefined) ? "ok" : "failing";
    return { status, checks: Object.fromEntries(results.map(([name, reason]) => [name, reason ?? "ok"])) };
  }
}

async function reasonOf(check: HealthCheck): Promise<string | undefined> {
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise<string>((resolve) => {
    timer = setTimeout(resolve, CHECK_TIMEOUT_MS, `no answer within ${CHECK_TIMEOUT_MS} ms`);
  });
  try {
    return await Promise.race([check(), late]);
  } catch (error) {
    return messageOf(error) || "failed";
  } finally {
    clearTimeout(timer);
  }
}
