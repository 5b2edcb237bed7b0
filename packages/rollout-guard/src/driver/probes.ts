/**
 * Asks the members' readiness probes directly. Kubernetes takes most of a minute to notice a dead node. And a hold must
 * end before the last pod counts as ready, or `kubectl rollout status` would take the held rollout for a finished one.
 */
import { get as httpGet } from "node:http";
import { get as httpsGet } from "node:https";
import { mainContainer } from "@coracle/kube";
import type { Pod } from "kubernetes-types/core/v1.js";
import { nextResult, type ProbeAnswer, type ProbeResult } from "../core/reports.ts";

const TIMEOUT_MS = 2000;
const SILENCE_CODES = ["ABORT_ERR", "ETIMEDOUT", "EHOSTUNREACH", "ENETUNREACH"];

export class Probes {
  /** By uid. */
  readonly results = new Map<string, ProbeResult>();
  readonly #pending = new Set<string>();

  /** Never rejects. Asks no pod twice at a time, and forgets all that are not given. */
  async ask(pods: readonly Pod[]): Promise<void> {
    const byUid = new Map(pods.map((pod) => [pod.metadata?.uid ?? "", pod]));
    for (const uid of this.results.keys()) if (!byUid.has(uid)) this.results.delete(uid);
    const due = [...byUid].filter(([uid]) => !this.#pending.has(uid));
    await Promise.all(due.map(([uid, pod]) => this.#ask(uid, pod)));
  }

  async #ask(uid: string, pod: Pod): Promise<void> {
    this.#pending.add(uid);
    const answer = await answerOf(pod);
    this.#pending.delete(uid);
    this.results.set(uid, nextResult(this.results.get(uid), answer, Date.now()));
  }
}

const answerOf = (pod: Pod): Promise<ProbeAnswer> =>
  statusOf(pod).then(
    (status) => (status === 200 ? "pass" : "refusal"),
    ({ code = "" }: NodeJS.ErrnoException) => (SILENCE_CODES.includes(code) ? "silence" : "refusal"),
  );

function statusOf(pod: Pod): Promise<number | undefined> {
  return new Promise((resolve, reject) => {
    const container = mainContainer(pod);
    const probe = container?.readinessProbe?.httpGet;
    if (!probe || !pod.status?.podIP) return resolve(undefined);
    const port = container.ports?.find(({ name }) => name === probe.port)?.containerPort ?? probe.port;
    // As the kubelet does: no certificate names a pod's address, and nothing secret is sent.
    const options = { host: pod.status.podIP, port, path: probe.path, rejectUnauthorized: false };
    const get = probe.scheme === "HTTPS" ? httpsGet : httpGet;
    get({ ...options, signal: AbortSignal.timeout(TIMEOUT_MS) }, (response) => {
      resolve(response.resume().statusCode);
    }).on("error", reject);
  });
}
