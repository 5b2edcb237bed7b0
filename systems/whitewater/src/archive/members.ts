/**
 * The members as the backup agent reaches them. It lists their pods, whatever discovery they use themselves: DNS keeps
 * old addresses for half a minute, and a Service would hide which member has answered.
 */
import { joinHostPort } from "@coracle/base/address";
import { withTimeout } from "@coracle/base/async";
import {
  connectKube,
  INSTALLATION_VARIABLE,
  isInCluster,
  isPodReady,
  type KubeClient,
  resources,
  servesTls,
} from "@coracle/kube";
import { readCa, type Target } from "../cli/client.ts";
import { passwordOf, Session } from "../cli/session.ts";
import { messageOf, systemCode, WhitewaterError } from "../errors.ts";

export const memberSelector = (installation: string | undefined): string => `app=${installation || "whitewater"}`;
export const MEMBER_PORT = 8090;
/** Short, because the archive falls behind while it waits for a dead member. */
const TIMEOUT_MS = 2000;
/** If no member succeeds, the failure with the first of these codes says most. */
const TELLING_CODES = ["log-gap", "user-empty", "permission-denied", "not-found", "conflict"];
const ADVICE: Readonly<Record<string, string>> = {
  timeout: "No member answers in time, as when none leads.",
  "not-found": "The members run a version without point-in-time recovery. Upgrade them.",
  "user-empty":
    "Authentication is on, and the members don't accept the secret in MEMBERS_SECRET_FILE. It must be theirs, " +
    "and the clocks must agree within five minutes.",
};

export class Members implements Disposable {
  readonly #env: NodeJS.ProcessEnv;
  readonly #session: Session | undefined;
  #kube: KubeClient | undefined;
  #endpoints: readonly string[] = [];
  #lastGood: string | undefined;

  /** Outside Kubernetes, `WHITEWATER_ENDPOINTS` names the members. */
  constructor(env: NodeJS.ProcessEnv) {
    const { WHITEWATER_USER: user, WHITEWATER_PASSWORD_FILE: passwordFile } = env;
    this.#env = env;
    this.#session = user ? new Session(user, () => passwordOf(user, passwordFile, env)) : undefined;
  }

  /** Asks the member that answered last, and after any failure each of the others. */
  async ask<T>(request: (target: Target, endpoint: string) => Promise<T>, signal: AbortSignal): Promise<T> {
    const failures: unknown[] = [];
    for await (const endpoint of this.#candidates(signal)) {
      try {
        const answer = await request(this.targetOf([endpoint], signal), endpoint);
        this.#lastGood = endpoint;
        return answer;
      } catch (error) {
        failures.push(error);
        if (this.#lastGood === endpoint) this.#lastGood = undefined;
        if (signal.aborted) break;
      }
    }
    throw mostTelling(failures);
  }

  async all(signal: AbortSignal): Promise<Target> {
    return this.targetOf(await this.#list(signal), signal);
  }

  [Symbol.dispose](): void {
    this.#kube?.close();
  }

  async *#candidates(signal: AbortSignal): AsyncIterable<string> {
    const first = this.#lastGood;
    if (first !== undefined) yield first;
    yield* (await this.#list(signal)).filter((endpoint) => endpoint !== first);
  }

  /** The files are read each time, so that a new CA or secret needs no restart. */
  targetOf(endpoints: readonly string[], signal: AbortSignal): Target {
    const { TLS_CA_FILE: caFile, MEMBERS_SECRET_FILE: secretFile } = this.#env;
    const ca = caFile && endpoints.some((each) => !each.startsWith("http://")) ? readCa(caFile) : undefined;
    return { endpoints, timeoutMs: TIMEOUT_MS, ca, secretFile, session: this.#session, signal };
  }

  /** While the Kubernetes API is away, the last list stays in use. */
  async #list(signal: AbortSignal): Promise<readonly string[]> {
    const named = this.#env.WHITEWATER_ENDPOINTS;
    if (named) return named.split(",").filter(Boolean);
    try {
      this.#endpoints = await this.#listPods(withTimeout(signal, TIMEOUT_MS));
    } catch (error) {
      if (this.#endpoints.length === 0) throw error;
    }
    return this.#endpoints;
  }

  /** Ready pods come first. */
  async #listPods(signal: AbortSignal): Promise<readonly string[]> {
    const env = this.#env;
    if (!isInCluster(env) || !env.NAMESPACE)
      throw new WhitewaterError("config", "Name the members in WHITEWATER_ENDPOINTS or, in a pod, set NAMESPACE.");
    this.#kube ??= await connectKube({ env });
    const labelSelector = env.LABEL_SELECTOR ?? memberSelector(env[INSTALLATION_VARIABLE]);
    const selection = { namespace: env.NAMESPACE, labelSelector, signal };
    const { items } = await this.#kube.list(resources.pods, selection);
    return items
      .toSorted((a, b) => Number(isPodReady(b)) - Number(isPodReady(a)))
      .flatMap((pod) => {
        const ip = pod.status?.podIP;
        return ip ? `${servesTls(pod, MEMBER_PORT) ? "https" : "http"}://${joinHostPort(ip, MEMBER_PORT)}` : [];
      });
  }
}

function mostTelling(failures: readonly unknown[]): unknown {
  const [cause = failures[0]] = TELLING_CODES.flatMap((code) => failures.filter((each) => systemCode(each) === code));
  if (cause === undefined) return new WhitewaterError("unreachable", "No pod of whitewater runs.");
  const advice = ADVICE[systemCode(cause) ?? ""];
  return advice ? new WhitewaterError("refused", `${advice} (${messageOf(cause)})`, { cause }) : cause;
}
