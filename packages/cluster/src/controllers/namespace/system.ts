import { ignoreAlreadyExists } from "../../machinery/errors.ts";
import { systemNamespaces } from "../../machinery/kinds/namespace.ts";
import type { Controller, ControllerContext } from "../harness/controller.ts";
import { watchAs, watchOnce } from "../harness/watch.ts";

/** Ensures that the namespaces that every cluster has exist. */
export function systemNamespacesController({ registry }: ControllerContext): Controller {
  return {
    name: "system-namespaces-controller",
    watches: [watchAs("namespaces", "/"), watchOnce("/")],
    async reconcile() {
      const missing = systemNamespaces.filter((name) => !registry.get("namespaces", "", name));
      const create = (name: string) =>
        registry.create("namespaces", { apiVersion: "v1", kind: "Namespace", metadata: { name } });
      await Promise.all(missing.map((name) => create(name).catch(ignoreAlreadyExists)));
      return undefined;
    },
  };
}
