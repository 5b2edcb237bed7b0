/** Keeps a label such as `role=master` on the leader's pod, so that a Service can select it. */
import { pause } from "@coracle/base/async";
import { Backoff, type KubeClient, KubeError, resources } from "@coracle/kube";
import type { Peer } from "./discovery/types.ts";
import type { Election } from "./election/types.ts";
import { messageOf, PodError } from "./errors.ts";
import { silentLogger } from "./logging/logger.ts";
import type { Logger } from "./logging/types.ts";

export interface RoleLabelOptions {
  readonly kube: KubeClient;
  readonly identity: { readonly name: string; readonly namespace: string };
  readonly election: Pick<Election, "subscribe">;
  /** The label's value while this pod leads, such as "master". Required: PodError `config` is thrown without it. */
  readonly leaderValue?: string;
  /** The label's value while this pod follows; without it the label is removed. */
  readonly followerValue?: string;
  /** @deprecated Use `leaderValue`. */
  // biome-ignore lint/suspicious/noExplicitAny: it was required once, and programs still read it as a string.
  readonly word?: any;
  /** @deprecated Use `followerValue`. */
  readonly followerWord?: string;
  /** Name of the label; default "role". */
  readonly label?: string;
  /**
   * Selects the pods of the group. The leader removes the leader's label value from other pods that still have it. A
   * pod on a lost node keeps its labels, and a Service would send half of all new connections there. RBAC: `list` on
   * pods.
   */
  readonly among?: string | undefined;
  /** For several groups that `among` can't tell apart: whether a pod belongs to this one. */
  readonly isInGroup?: (pod: string) => boolean;
  /** Another label value for a leader that should get no clients yet. Call `refresh` when `isIdle` may have changed. */
  readonly idle?: { readonly value: string; isIdle(): boolean };
  /**
   * For a pod that passes its clients on to the next leader, for up to `drainMs`. While it `isServing` them, it keeps
   * the leader's value until another of the `pods` has it. So the Service always has an endpoint.
   */
  readonly handover?: { isServing(): boolean; pods(): readonly Peer[]; readonly drainMs: number };
  readonly logger?: Logger;
}

/**
 * Keeps a label on this pod that shows whether it leads, so that Services can select it. The label follows the term,
 * never the other way round. First clears what an earlier process left. RBAC: `patch` on pods. `stop` resolves once the
 * label is gone, or after two seconds at most.
 */
export function keepRoleLabel(options: RoleLabelOptions): { refresh(): void; stop(): Promise<void> } {
  const { leaderValue = options.word, followerValue = options.followerWord ?? null } = options; // Former names
  if (leaderValue === undefined) throw new PodError("config", 'keepRoleLabel needs a leaderValue, such as "leader".');
  const label = new RoleLabel({ ...options, leaderValue, followerValue });
  label.start();
  return label;
}

const STOP_TIMEOUT_MS = 2_000;
/**
 * How often the leader checks the labels. If two pods lead in quick succession, each may remove the other's label, and
 * the one that still leads corrects that here.
 */
const POLL_MS = 10_000;
/** Keeps the embedded cluster from resetting the connections of a pod that has left its Service. */
const DRAINING_UNTIL_ANNOTATION = "coracle.dev/draining-until";
const HANDOVER_POLL_MS = 50;
/** For the election before a drain, and the last replies after it. */
const DRAIN_MARGIN_MS = 15_000;

type Settings = Omit<RoleLabelOptions, "followerValue"> & { leaderValue: string; followerValue: string | null };

class RoleLabel {
  readonly #options: Settings;
  readonly #logger: Logger;
  readonly #stopping = new AbortController();
  #unsubscribe: () => void = () => undefined;
  #isLeading = false;
  /** null removes the label. */
  #desiredValue: string | null = null;
  /** The value that the API server last acknowledged; undefined if unknown. */
  #writtenValue: string | null | undefined;
  #isWriting = false;
  #writing: Promise<void> = Promise.resolve();
  #backoffAbort = new AbortController();
  #timer: NodeJS.Timeout | undefined;
  #handoverTimer: NodeJS.Timeout | undefined;

  constructor(options: Settings) {
    this.#options = options;
    this.#logger = options.logger ?? silentLogger;
  }

  start(): void {
    this.#unsubscribe = this.#options.election.subscribe(({ term }) => {
      if (this.#isLeading && !term && this.#options.handover?.isServing()) this.#beginHandover(this.#options.handover);
      this.#isLeading = term !== undefined;
      if (term || !this.#handoverTimer) this.#setDesired(this.#currentValue());
    });
    if (this.#options.among === undefined) return;
    this.#timer = setInterval(() => this.#reconcile(), POLL_MS);
    this.#timer.unref();
  }

  refresh(): void {
    if (this.#isLeading && this.#currentValue() !== this.#desiredValue) this.#setDesired(this.#currentValue());
  }

  #beginHandover({ isServing, pods, drainMs }: NonNullable<Settings["handover"]>): void {
    const { kube, identity, leaderValue, label = "role" } = this.#options;
    // The successor may change the label from now on.
    this.#writtenValue = undefined;
    this.#handoverTimer = setInterval(() => {
      const isReplaced = pods().some(({ id, labels }) => id !== identity.name && labels?.[label] === leaderValue);
      if (isReplaced || !isServing()) this.#setDesired(this.#currentValue());
    }, HANDOVER_POLL_MS);
    const annotations = { [DRAINING_UNTIL_ANNOTATION]: new Date(Date.now() + drainMs + DRAIN_MARGIN_MS).toISOString() };
    const options = { namespace: identity.namespace, signal: this.#stopping.signal, timeoutMs: 3_000 };
    kube
      .patch(resources.pods, identity.name, { metadata: { annotations } }, options)
      .catch((error: unknown) => this.#logger.debug("the drain was not announced", { reason: messageOf(error) }));
  }

  #currentValue(): string | null {
    const { leaderValue, idle, followerValue } = this.#options;
    if (!this.#isLeading) return followerValue;
    return idle?.isIdle() ? idle.value : leaderValue;
  }

  /** While this pod leads, writes the label again, which also checks the other pods. */
  #reconcile(): void {
    if (!this.#isLeading || this.#isWriting) return;
    this.#writtenValue = undefined;
    this.#writing = this.#writeUntilDone();
  }

  async stop(): Promise<void> {
    this.#unsubscribe();
    this.#isLeading = false;
    clearInterval(this.#timer);
    const timer = setTimeout(() => this.#stopping.abort(), STOP_TIMEOUT_MS);
    this.#setDesired(null);
    await this.#writing;
    clearTimeout(timer);
    this.#stopping.abort();
  }

  #setDesired(value: string | null): void {
    clearInterval(this.#handoverTimer);
    this.#handoverTimer = undefined;
    this.#desiredValue = value;
    this.#backoffAbort.abort();
    if (!this.#isWriting) this.#writing = this.#writeUntilDone();
  }

  /** Retries with backoff until the label has the desired value. A new desired value cuts the backoff short. */
  async #writeUntilDone(): Promise<void> {
    const backoff = new Backoff({ minMs: 100, maxMs: 5_000 });
    this.#isWriting = true;
    while (this.#writtenValue !== this.#desiredValue && !this.#stopping.signal.aborted) {
      this.#backoffAbort = new AbortController();
      const waitMs = await this.#attempt(backoff);
      if (waitMs > 0) await pause(waitMs, AbortSignal.any([this.#backoffAbort.signal, this.#stopping.signal]));
    }
    this.#isWriting = false;
  }

  /** Makes one attempt. Returns how long to wait before the next. */
  async #attempt(backoff: Backoff): Promise<number> {
    const value = this.#desiredValue;
    try {
      await this.#write(value);
      this.#writtenValue = value;
      return 0;
    } catch (error) {
      this.#writtenValue = undefined;
      const waitMs = Math.round(backoff.next());
      this.#logger.warn("the role label can't be written; retrying", { reason: messageOf(error), waitMs });
      return waitMs;
    }
  }

  async #write(value: string | null): Promise<void> {
    const { kube, identity, label = "role" } = this.#options;
    const patch = { metadata: { labels: { [label]: value } } };
    const { namespace } = identity;
    await kube.patch(resources.pods, identity.name, patch, {
      namespace,
      signal: this.#stopping.signal,
      timeoutMs: 3_000,
    });
    this.#logger.debug("role label written", { [label]: value });
    if (this.#isLeading && value === this.#desiredValue) await this.#unlabelOthers();
  }

  async #unlabelOthers(): Promise<void> {
    const { kube, identity, among, isInGroup, leaderValue, idle, followerValue, label = "role" } = this.#options;
    if (among === undefined) return;
    const requestOptions = { namespace: identity.namespace, signal: this.#stopping.signal, timeoutMs: 3_000 };
    const leaders = idle ? `${label} in (${leaderValue},${idle.value})` : `${label}=${leaderValue}`;
    const { items } = await kube.list(resources.pods, { ...requestOptions, labelSelector: `${among},${leaders}` });
    for (const { metadata = {} } of items) {
      if (metadata.name === identity.name || !this.#isLeading || isInGroup?.(metadata.name ?? "") === false) continue;
      // Include the version that was read: if that pod has begun to lead since, the patch fails and it keeps its label.
      const patch = { metadata: { resourceVersion: metadata.resourceVersion, labels: { [label]: followerValue } } };
      await kube.patch(resources.pods, metadata.name as string, patch, requestOptions).catch((error: unknown) => {
        if (!(error instanceof KubeError && ["conflict", "not-found"].includes(error.code))) throw error;
      });
      this.#logger.info("removed the leader's label from a pod that no longer leads", { pod: metadata.name });
    }
  }
}
