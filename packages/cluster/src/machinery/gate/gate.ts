/**
 * Admission by webhooks and policies, before the writer stores an object. If none is registered, or none matches a
 * write, this only calls the writer.
 *
 * Webhooks take time, but the writer must read and store without a pause. So a write that matches is made twice: first
 * as a dry run, whose result is shown to the webhooks and policies, and for real once all have agreed. If the object
 * changed meanwhile, everything starts again, because they agreed to something else than would be stored. As in
 * Kubernetes, webhook configurations and policies themselves are exempt; otherwise a bad webhook could not be removed.
 */

import type { Author, Connection, WriteResult } from "../api-registry.ts";
import { celAtHand, hasRules, loadCel } from "../cel/load.ts";
import { jsonClone, jsonEqual } from "../json.ts";
import { conflict } from "../resources/refusals.ts";
import type { ResourceRow } from "../resources/row.ts";
import type { Storage } from "../storage/storage.ts";
import type { ApiObject, DeleteOptions, StoredObject } from "../types.ts";
import { whenConverted } from "../versions/unconverted.ts";
import type { Versions } from "../versions/versions.ts";
import type { Intent, Writer } from "../write/writer.ts";
import type { Attributes, Operation } from "./attributes.ts";
import { Webhooks } from "./hooks.ts";
import type { FindKind } from "./in-force.ts";
import { Mutations } from "./mutations.ts";
import { Policies } from "./policies.ts";

const OWN_GROUP = "admissionregistration.k8s.io";
/** How often a write is tried again because the object changed while webhooks and policies were consulted. */
const MAX_TRIES = 5;

export class Gate {
  readonly #writer: Writer;
  readonly #storage: Storage;
  readonly #versions: Versions;
  readonly #webhooks: Webhooks;
  readonly #policies: Policies;
  readonly #mutations: Mutations;

  constructor(writer: Writer, storage: Storage, versions: Versions, findKind: FindKind) {
    this.#writer = writer;
    this.#versions = versions;
    this.#storage = storage;
    this.#webhooks = new Webhooks(storage);
    this.#policies = new Policies(storage, findKind);
    this.#mutations = new Mutations(storage, findKind);
  }

  async create(row: ResourceRow, namespace: string, body: ApiObject, intent: Intent): Promise<WriteResult> {
    if (row.hasExpressions && bringsRules(row, body)) await loadCel();
    if (this.#isOpen(row)) return this.#writer.create(row, namespace, body, intent);
    const { draft, warnings } = this.#writer.draft(row, namespace, jsonClone(body), intent);
    const about = this.#about(row, "CREATE", namespace, draft.metadata.name ?? "", intent, draft);
    if (!this.#concerns(about)) return this.#writer.create(row, namespace, body, intent);
    const warn = (text: string) => void warnings.push(text);
    const wanted = (await this.#mutate(about, warn)) ?? draft;
    const checked: Intent = { ...intent, duplicates: [] };
    const trial = await this.#writer.create(row, namespace, jsonClone(wanted), { ...checked, dryRun: true });
    await this.#judge({ ...about, object: trial.object }, warn);
    const result = intent.dryRun ? trial : await this.#writer.create(row, namespace, wanted, checked);
    return { ...result, warnings: [...warnings, ...result.warnings] };
  }

  async createOrReplace(row: ResourceRow, namespace: string, name: string, body: ApiObject, intent: Intent) {
    if (!this.#writer.createsBy(row, namespace, name)) return this.replace(row, namespace, name, () => body, intent);
    return this.create(row, namespace, this.#writer.named(row, namespace, name, body), intent);
  }

  replace(
    row: ResourceRow,
    namespace: string,
    name: string,
    change: (old: StoredObject) => ApiObject,
    intent: Intent,
  ): Promise<WriteResult> {
    // A conversion can make another try necessary, so no try may use up what `change` returns.
    const make = row.converter ? (old: StoredObject) => jsonClone(change(old)) : change;
    return whenConverted(() => this.#replace(row, namespace, name, make, intent));
  }

  async #replace(
    row: ResourceRow,
    namespace: string,
    name: string,
    change: (old: StoredObject) => ApiObject,
    intent: Intent,
  ): Promise<WriteResult> {
    // When the cluster's own parts write a definition, it has no new rules. But the custom resources that they write
    // are checked against existing rules.
    if (row.hasExpressions && !celAtHand() && (row.isCustom || !intent.isInternal)) await loadCel();
    // Webhooks and policies are not consulted about a Scale, which is not an object of the kind, nor about the binding
    // of a pod to a node.
    const isOwn = intent.subresource === "scale" || intent.subresource === "binding";
    if (isOwn || this.#isOpen(row)) return this.#writer.replace(row, namespace, name, change, intent);
    for (let tries = 0; tries < MAX_TRIES; tries++) {
      const result = await this.#replaceOnce(row, namespace, name, change, intent);
      if (result) return result;
    }
    throw conflict(row, name);
  }

  /** Returns undefined if the object changed while webhooks and policies were consulted. */
  async #replaceOnce(
    row: ResourceRow,
    namespace: string,
    name: string,
    change: (old: StoredObject) => ApiObject,
    intent: Intent,
  ): Promise<WriteResult | undefined> {
    const old = this.#versions.latest(row, namespace, name);
    const about = this.#about(row, "UPDATE", namespace, name, intent, old, old);
    if (!old || !this.#concerns(about)) return this.#writer.replace(row, namespace, name, change, intent);
    const warnings: string[] = [];
    const warn = (text: string) => void warnings.push(text);
    const rehearse = (make: (old: StoredObject) => ApiObject) =>
      this.#writer.replace(row, namespace, name, (each) => jsonClone(make(each)), { ...intent, dryRun: true });
    let trial = await rehearse(change);
    const wanted = (await this.#mutate({ ...about, object: trial.object }, warn)) ?? trial.object;
    const isChanged = !jsonEqual(wanted, trial.object);
    const make = isChanged ? () => jsonClone(wanted) : change;
    if (isChanged) trial = await rehearse(make);
    await this.#judge({ ...about, object: trial.object }, warn);
    const current = this.#storage.latest(row.key, namespace, name);
    if (current && current.metadata.resourceVersion !== old.metadata.resourceVersion) return undefined;
    const result = intent.dryRun ? trial : await this.#writer.replace(row, namespace, name, make, intent);
    return { ...result, warnings: [...warnings, ...result.warnings] };
  }

  remove(row: ResourceRow, namespace: string, name: string, options: DeleteOptions & { readonly user?: Author }) {
    return whenConverted(() => this.#remove(row, namespace, name, options));
  }

  async #remove(
    row: ResourceRow,
    namespace: string,
    name: string,
    options: DeleteOptions & { readonly user?: Author },
  ) {
    const old = this.#isOpen(row) ? undefined : this.#versions.latest(row, namespace, name);
    if (old) {
      const about = this.#about(row, "DELETE", namespace, name, options, undefined, old);
      if (this.#concerns(about)) {
        await this.#webhooks.mutate(about, ignore);
        await this.#judge(about, ignore);
      }
    }
    return this.#writer.remove(row, namespace, name, options);
  }

  /** Undefined if no webhook or policy matches. */
  connect(row: ResourceRow, namespace: string, name: string, connection: Connection): Promise<void> | undefined {
    if (this.#isOpen(row)) return undefined;
    const about = this.#about(row, "CONNECT", namespace, name, connection, connection.object);
    if (!this.#concerns(about)) return undefined;
    return this.#webhooks.mutate(about, ignore).then(() => this.#judge(about, ignore));
  }

  #isOpen({ group }: ResourceRow): boolean {
    return group === OWN_GROUP || (this.#webhooks.isEmpty && this.#policies.isEmpty && this.#mutations.isEmpty);
  }

  #concerns(about: Attributes): boolean {
    return this.#webhooks.concern(about) || this.#policies.concern(about) || this.#mutations.concern(about);
  }

  /** As in Kubernetes, policies run before webhooks. */
  async #mutate(about: Attributes, warn: (text: string) => void): Promise<ApiObject | undefined> {
    return this.#webhooks.mutate({ ...about, object: await this.#mutations.mutate(about) }, warn);
  }

  async #judge(about: Attributes, warn: (text: string) => void): Promise<void> {
    await this.#policies.validate(about, warn);
    await this.#webhooks.validate(about, warn);
  }

  #about(
    row: ResourceRow,
    operation: Operation,
    namespace: string,
    name: string,
    intent: Pick<Intent, "user" | "fieldManager" | "dryRun" | "subresource">,
    object: ApiObject | undefined,
    old?: ApiObject,
  ): Attributes {
    const holder = row.namespaced ? this.#storage.latest("namespaces", "", namespace) : undefined;
    const { subresource = "", dryRun: isDryRun = false } = intent;
    const user = intent.user ?? ownUser(intent.fieldManager);
    return { row, operation, namespace, name, subresource, object, old, user, isDryRun, holder };
  }
}

/** Most definitions have no rules, so they need not wait until the expression language is loaded. */
const bringsRules = (row: ResourceRow, body: ApiObject): boolean =>
  row.isCustom === true || row.group === OWN_GROUP || hasRules(body.spec);

const ignore = (): undefined => undefined;

/** The cluster's own parts write under the service accounts of Kubernetes' controllers. */
const ownUser = (manager = "kube-controller-manager"): Author => ({
  username: `system:serviceaccount:kube-system:${manager}`,
  groups: ["system:serviceaccounts", "system:serviceaccounts:kube-system", "system:authenticated"],
});
