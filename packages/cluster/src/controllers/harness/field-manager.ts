/**
 * Sets the field manager of the controllers' writes. As in Kubernetes, it is `kube-controller-manager` for all of them,
 * except for `kube-scheduler`.
 */
import type { ApiRegistry } from "../../machinery/api-registry.ts";

const SCHEDULER_NAME = "default-scheduler";

const managerOf = (component: string | undefined): string =>
  component === SCHEDULER_NAME ? "kube-scheduler" : "kube-controller-manager";

const withManager = <O extends { readonly fieldManager?: string }>(options: O) => ({
  ...options,
  fieldManager: managerOf(options.fieldManager),
});

/** Wraps the registry so that every write carries the name of the controller's program. */
export const withFieldManager = (registry: ApiRegistry): ApiRegistry => ({
  get resourceVersion() {
    return registry.resourceVersion;
  },
  find: (...rest) => registry.find(...rest),
  descriptors: () => registry.descriptors(),
  fieldsOf: (resource) => registry.fieldsOf(resource),
  json: (object) => registry.json(object),
  read: (...rest) => registry.read(...rest),
  page: (...rest) => registry.page(...rest),
  watch: (...rest) => registry.watch(...rest),
  get: (...rest) => registry.get(...rest),
  list: (...rest) => registry.list(...rest),
  subscribe: (...rest) => registry.subscribe(...rest),
  post: (resource, namespace, body, options) => registry.post(resource, namespace, body, withManager(options)),
  put: (resource, namespace, name, body, options) =>
    registry.put(resource, namespace, name, body, withManager(options)),
  patch: (resource, namespace, name, type, body, options) =>
    registry.patch(resource, namespace, name, type, body, withManager(options)),
  create: (resource, object, options) => registry.create(resource, object, withManager(options ?? {})),
  update: (resource, object, options) => registry.update(resource, object, withManager(options ?? {})),
  modify: (resource, namespace, name, change, options) =>
    registry.modify(resource, namespace, name, change, withManager(options ?? {})),
  remove: (...rest) => registry.remove(...rest),
  connect: (...rest) => registry.connect(...rest),
  delete: (...rest) => registry.delete(...rest),
  close: () => registry.close(),
});
