/**
 * For `kubectl get componentstatuses`. The objects are not stored: all components are part of this process, so they are
 * healthy if it can respond.
 */

import { notFound } from "../../machinery/resources/errors.ts";
import type { StoredObject } from "../../machinery/types.ts";
import type { ApiCall, ApiContext } from "../context.ts";
import type { VirtualResource } from "../handler.ts";
import { sendJson } from "../http/respond.ts";
import { responseFormatOf } from "./response-formats.ts";

const resource = {
  group: "",
  version: "v1",
  kind: "ComponentStatus",
  plural: "componentstatuses",
  singular: "componentstatus",
  shortNames: ["cs"],
  namespaced: false,
  categories: [],
  verbs: ["get", "list"],
  subresources: [],
};

export const componentStatuses: VirtualResource = { ...resource, serve };

const items = ["controller-manager", "scheduler", "etcd-0"].map(
  (name) =>
    ({
      apiVersion: "v1",
      kind: "ComponentStatus",
      metadata: { name, creationTimestamp: null },
      conditions: [{ type: "Healthy", status: "True", message: "ok" }],
    }) as unknown as StoredObject,
);

function serve(context: ApiContext, { info, request, response }: ApiCall): void {
  const format = responseFormatOf(context, request, info.query, resource);
  if (info.name === "") {
    const metadata = { resourceVersion: context.registry.resourceVersion };
    const list = { kind: "ComponentStatusList", apiVersion: "v1", metadata, items };
    sendJson(response, 200, format?.list(items, metadata) ?? list);
    return;
  }
  const item = items.find(({ metadata }) => metadata.name === info.name);
  if (item === undefined) throw notFound(resource, info.name);
  sendJson(response, 200, format?.one(item) ?? item);
}
