/** The Kubernetes kind PodTemplate: its defaults, validation, merge rules and columns in `kubectl get`. */

import type { PodTemplate } from "kubernetes-types/core/v1.js";
import { defaultTemplate } from "../pod-spec/defaults.ts";
import { podTemplate as templateMergeSchema } from "../pod-spec/merge-schema.ts";
import { validateTemplate } from "../pod-spec/validation.ts";
import { column, formatLabels, nameColumn, printer } from "../print/columns.ts";
import type { Kind } from "../resources/kind.ts";

export const podTemplate: Kind = {
  apiVersion: "v1",
  kind: "PodTemplate",
  plural: "podtemplates",
  scope: "Namespaced",
  hasGeneration: true,
  mergeSchema: { template: templateMergeSchema },
  defaults: ({ template }) => defaultTemplate(template),
  validate: ({ template }) => validateTemplate("template", template),
  printer: printer<PodTemplate>(
    nameColumn,
    column("Containers", (object) => joined(object, "name")),
    column("Images", (object) => joined(object, "image")),
    column("Pod Labels", ({ template }) => formatLabels(template?.metadata?.labels)),
  ),
};

const joined = ({ template }: PodTemplate, field: "name" | "image"): string =>
  (template?.spec?.containers ?? []).map((container) => container[field] ?? "").join(",");
