/**
 * The types that all parts of the cluster share: objects, resource names, and the registry (the object store).
 * Controllers, the kubelet, DNS and the proxy read and write objects through the registry.
 */
import type { ControllerRevision, DaemonSet, Deployment, ReplicaSet, StatefulSet } from "kubernetes-types/apps/v1.js";
import type { CronJob, Job } from "kubernetes-types/batch/v1.js";
import type { CertificateSigningRequest } from "kubernetes-types/certificates/v1.js";
import type { Lease } from "kubernetes-types/coordination/v1.js";
import type {
  ConfigMap,
  Endpoints,
  Event,
  Namespace,
  Node,
  PersistentVolume,
  PersistentVolumeClaim,
  Pod,
  ReplicationController,
  Secret,
  Service,
  ServiceAccount,
} from "kubernetes-types/core/v1.js";
import type { EndpointSlice } from "kubernetes-types/discovery/v1.js";
import type { ObjectMeta } from "kubernetes-types/meta/v1.js";
import type { Ingress, IngressClass, NetworkPolicy } from "kubernetes-types/networking/v1.js";
import type { PodDisruptionBudget } from "kubernetes-types/policy/v1.js";
import type { ClusterRole, ClusterRoleBinding, Role, RoleBinding } from "kubernetes-types/rbac/v1.js";
import type { StorageClass } from "kubernetes-types/storage/v1.js";
import type { FaultStatus } from "./fault-spec/api.ts";
import type { FaultSpec } from "./fault-spec/table.ts";

/** The metadata of an object under construction: fields that only the server sets can be assigned too. */
export type MutableMeta = { -readonly [Field in keyof ObjectMeta]: ObjectMeta[Field] };

/** Any Kubernetes object as JSON. */
export interface ApiObject {
  apiVersion?: string;
  kind?: string;
  metadata?: MutableMeta;
  // biome-ignore lint/suspicious/noExplicitAny: an object's body is open JSON; kinds narrow it.
  [field: string]: any;
}

/**
 * The object type of each resource name (`plural` for core, `plural.group` otherwise). To add a kind, add a row here
 * and a file in `kinds/`.
 */
export interface ResourceTypes {
  namespaces: Namespace;
  nodes: Node;
  pods: Pod;
  services: Service;
  endpoints: Endpoints;
  configmaps: ConfigMap;
  secrets: Secret;
  serviceaccounts: ServiceAccount;
  persistentvolumes: PersistentVolume;
  persistentvolumeclaims: PersistentVolumeClaim;
  events: Event;
  "statefulsets.apps": StatefulSet;
  "deployments.apps": Deployment;
  replicationcontrollers: ReplicationController;
  "replicasets.apps": ReplicaSet;
  "daemonsets.apps": DaemonSet;
  "controllerrevisions.apps": ControllerRevision;
  "jobs.batch": Job;
  "cronjobs.batch": CronJob;
  "poddisruptionbudgets.policy": PodDisruptionBudget;
  "certificatesigningrequests.certificates.k8s.io": CertificateSigningRequest;
  "leases.coordination.k8s.io": Lease;
  "roles.rbac.authorization.k8s.io": Role;
  "rolebindings.rbac.authorization.k8s.io": RoleBinding;
  "clusterroles.rbac.authorization.k8s.io": ClusterRole;
  "clusterrolebindings.rbac.authorization.k8s.io": ClusterRoleBinding;
  "ingresses.networking.k8s.io": Ingress;
  "ingressclasses.networking.k8s.io": IngressClass;
  "networkpolicies.networking.k8s.io": NetworkPolicy;
  "servicecidrs.networking.k8s.io": ApiObject;
  "flowschemas.flowcontrol.apiserver.k8s.io": ApiObject;
  "prioritylevelconfigurations.flowcontrol.apiserver.k8s.io": ApiObject;
  "ipaddresses.networking.k8s.io": ApiObject;
  "endpointslices.discovery.k8s.io": EndpointSlice;
  "storageclasses.storage.k8s.io": StorageClass;
  "apiservices.apiregistration.k8s.io": ApiObject;
  "validatingadmissionpolicies.admissionregistration.k8s.io": ApiObject;
  "faults.faults.coracle.dev": Fault;
}

/** A resource with a static type. Custom resources use any other `plural.group`, and the type `ApiObject`. */
export type ResourceName = keyof ResourceTypes;

type Resource<R extends string> = R extends ResourceName ? ResourceTypes[R] : ApiObject;

/**
 * An object as stored in the registry. Invariants: it is deeply frozen and shared by all readers (copy it with
 * `structuredClone` before changing it); name, uid, resourceVersion and creationTimestamp are set; for cluster-scoped
 * kinds, the registry's methods take `""` as the namespace, but the object has none.
 */
export type Stored<T> = T & {
  readonly apiVersion: string;
  readonly kind: string;
  readonly metadata: ObjectMeta & { name: string; uid: string; resourceVersion: string; creationTimestamp: string };
};

export type StoredObject = Stored<ApiObject>;

export interface WithMetadata {
  readonly metadata?: ObjectMeta;
}

export type WatchEventType = "ADDED" | "MODIFIED" | "DELETED";

export interface Change<T> {
  readonly type: WatchEventType;
  /** The object after the change. For DELETED, its last state with the resourceVersion of the deletion. */
  readonly object: Stored<T>;
  /** The object before the change; absent for ADDED. */
  readonly previous?: Stored<T>;
}

export interface WriteOptions {
  /**
   * The writer's name, which is recorded in managedFields. Controllers use their name in Kubernetes, such as
   * `statefulset-controller`.
   */
  readonly fieldManager?: string;
  readonly subresource?: "status" | "scale";
  readonly dryRun?: boolean;
}

export interface DeleteOptions {
  readonly propagationPolicy?: "Background" | "Foreground" | "Orphan";
  /** In seconds. For pods, the default is their terminationGracePeriodSeconds. 0 removes the object at once. */
  readonly gracePeriodSeconds?: number;
  readonly preconditions?: { readonly uid?: string; readonly resourceVersion?: string };
  readonly dryRun?: boolean;
}

export interface ListOptions {
  readonly namespace?: string;
  /** A label selector in kubectl's syntax (`app=web,tier!=db`) or exact labels. */
  readonly labels?: string | Readonly<Record<string, string>>;
}

/**
 * The in-process API. Reads are synchronous and see every acknowledged write. Writes resolve when they are durable.
 * They reject with `StatusError` (machinery/errors.ts), which has Kubernetes' reason: NotFound, AlreadyExists,
 * Conflict, Invalid... Writes go through the same defaulting, validation and admission as HTTP requests.
 */
export interface Registry {
  get<R extends string>(resource: R, namespace: string, name: string): Stored<Resource<R>> | undefined;
  list<R extends string>(resource: R, options?: ListOptions): readonly Stored<Resource<R>>[];
  create<R extends string>(resource: R, object: Resource<R>, options?: WriteOptions): Promise<Stored<Resource<R>>>;
  /** Replaces the object. If `metadata.resourceVersion` is set but not current, this is a Conflict. */
  update<R extends string>(resource: R, object: Resource<R>, options?: WriteOptions): Promise<Stored<Resource<R>>>;
  /**
   * Reads the object, changes a private copy with `change`, and writes it. Retries on Conflict, with at most 10
   * attempts. Writes nothing if `change` leaves the copy equal. Returns undefined if the object does not exist, or if
   * `change` returns `false`.
   */
  modify<R extends string>(
    resource: R,
    namespace: string,
    name: string,
    // biome-ignore lint/suspicious/noConfusingVoidType: a change that returns nothing means "write".
    change: (draft: Resource<R>) => false | void,
    options?: WriteOptions,
  ): Promise<Stored<Resource<R>> | undefined>;
  delete(resource: string, namespace: string, name: string, options?: DeleteOptions): Promise<void>;
  /**
   * Calls `listener` synchronously with ADDED for every present object, then with every change in order. Listeners must
   * neither throw nor block; usually they put a key on a queue. Returns the unsubscribe function.
   */
  subscribe<R extends string>(resource: R, listener: (change: Change<Resource<R>>) => void): () => void;
}

/** The clock that the cluster uses. Tests control it. */
export interface Clock {
  /** Milliseconds since the epoch. */
  now(): number;
  /** Calls `callback` once after `ms`, and returns a function that cancels it. Never keeps the process alive. */
  after(ms: number, callback: () => void): () => void;
}

export interface Fault {
  apiVersion?: string;
  kind?: string;
  metadata?: MutableMeta;
  spec?: FaultSpec;
  status?: FaultStatus;
}
