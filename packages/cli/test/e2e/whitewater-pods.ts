/**
 * Observes whitewater's pods through the API and their own addresses, which does not need a process for each question.
 */
import { join } from "node:path";
import { createClient, fromKubeconfig, type KubeClient, resources } from "@coracle/kube";
import { poll } from "@coracle/testing";
import type { Pod } from "kubernetes-types/core/v1.js";
import type { Installation } from "./installation.ts";

export interface ShownMember {
  readonly id: string;
  readonly name: string;
  readonly role: "leader" | "follower" | "learner";
}

const TIMEOUT_MS = 120_000;
const namesOf = (ordinals: readonly number[]): string => ordinals.map((n) => `whitewater-${n}`).join();

export class WhitewaterPods {
  readonly #kube: KubeClient;

  private constructor(kube: KubeClient) {
    this.#kube = kube;
  }

  static async of({ home }: Installation): Promise<WhitewaterPods> {
    return new WhitewaterPods(createClient(await fromKubeconfig([join(home, "kubeconfig")])));
  }

  close(): void {
    this.#kube.close();
  }

  async list(): Promise<readonly Pod[]> {
    const { items } = await this.#kube.list(resources.pods, { namespace: "default", labelSelector: "app=whitewater" });
    return items.toSorted((a, b) => ((a.metadata?.name ?? "") < (b.metadata?.name ?? "") ? -1 : 1));
  }

  async addresses(): Promise<readonly string[]> {
    return (await this.list()).flatMap(({ status }) => status?.podIP ?? []);
  }

  /** Resolves when exactly these pods exist, all are ready, and none is terminating. */
  ready(...ordinals: readonly number[]): Promise<unknown> {
    const isReady = ({ metadata, status }: Pod): boolean =>
      metadata?.deletionTimestamp === undefined &&
      (status?.conditions ?? []).some(({ type, status: is }) => type === "Ready" && is === "True");
    const ask = async () =>
      (await this.list()).map((pod) => `${pod.metadata?.name}${isReady(pod) ? "" : " (not ready)"}`);
    return poll(ask, (shown) => shown.join() === namesOf(ordinals), TIMEOUT_MS);
  }

  /** The members according to the first pod. Empty if it does not answer. */
  async members(): Promise<readonly ShownMember[]> {
    const response = await this.#ask("/v1/members").catch(() => undefined);
    return response?.ok ? ((await response.json()) as { members: ShownMember[] }).members : [];
  }

  /** Resolves when exactly these pods are members, and all of them vote. */
  voting(...ordinals: readonly number[]): Promise<readonly ShownMember[]> {
    const isSo = (members: readonly ShownMember[]): boolean =>
      members.every(({ role }) => role !== "learner") &&
      members
        .map(({ name }) => name)
        .sort()
        .join() === namesOf(ordinals);
    return poll(() => this.members(), isSo, TIMEOUT_MS);
  }

  async put(key: string, value: string, ordinal = 0): Promise<void> {
    const response = await this.#ask(`/v1/kv/${key}`, ordinal, { method: "PUT", body: value });
    if (!response.ok) throw new TypeError(`PUT ${key}: ${response.status} ${await response.text()}`);
  }

  async get(key: string, ordinal = 0): Promise<string> {
    const response = await this.#ask(`/v1/kv/${key}`, ordinal);
    if (!response.ok) throw new TypeError(`GET ${key}: ${response.status} ${await response.text()}`);
    return ((await response.json()) as { value: string }).value;
  }

  /** The values of all keys with this prefix, and the store's revision. */
  async range(prefix: string): Promise<{ revision: number; content: Record<string, string> }> {
    const { revision, kvs } = await (await this.#ask(`/v1/kv/${prefix}?prefix&limit=0`)).json();
    return { revision, content: Object.fromEntries(kvs.map(({ key, value }) => [key, value])) };
  }

  async #ask(path: string, ordinal = 0, init: RequestInit = {}): Promise<Response> {
    const pod = (await this.list()).find(({ metadata }) => metadata?.name === `whitewater-${ordinal}`);
    return fetch(`http://${pod?.status?.podIP}:8090${path}`, { ...init, signal: AbortSignal.timeout(15_000) });
  }
}
