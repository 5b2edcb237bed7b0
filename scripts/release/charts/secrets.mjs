/**
 * The templates of Secrets. A chart must never lose or replace a value that somebody has set: it may be the only key to
 * data in volumes, which outlive the release. So only values that are given are written, a Secret that the user has
 * created is left alone, and Helm deletes none.
 */
import { Template } from "./template.mjs";

/**
 * Every Secret that the chart may create, by name: those among `objects`, and those from which `pods` take variables.
 * `keys` are the keys that pods read, and `text` is the template.
 */
export function secretsOf(objects, pods) {
  const declared = objects.filter(({ kind }) => kind === "Secret");
  const references = pods
    .flatMap(({ initContainers = [], containers }) => [...initContainers, ...containers])
    .flatMap(({ env = [] }) => env.flatMap(({ valueFrom }) => valueFrom?.secretKeyRef ?? []));
  const names = new Set([...declared.map(({ metadata }) => metadata.name), ...references.map(({ name }) => name)]);
  return [...names].map((name) => ({
    name,
    keys: [...new Set(references.filter((each) => each.name === name).map(({ key }) => key))],
    text: templateOf(
      name,
      declared.find(({ metadata }) => metadata.name === name),
    ),
  }));
}

/** A Secret that is not among the manifests is only created if it has values. Once it is the release's, it stays so. */
function templateOf(name, declared) {
  const template = new Template(declared ?? { apiVersion: "v1", kind: "Secret", metadata: { name } });
  const { object } = template;
  object.metadata.annotations = { ...object.metadata.annotations, "helm.sh/resource-policy": "keep" };
  template.set(object.metadata, "namespace", "toJson .Release.Namespace");
  template.setOptional(object, "stringData", "$given");
  return `{{- $given := dict }}
{{- range $key, $value := get (.Values.secrets | default dict) "${name}" | default dict }}
{{- with toString $value }}{{ $_ := set $given $key . }}{{ end }}
{{- end }}
{{- $found := lookup "v1" "Secret" .Release.Namespace "${name}" }}
{{- $isOurs := eq (dig "metadata" "annotations" "meta.helm.sh/release-name" "" $found) .Release.Name }}
{{- if or $given $isOurs${declared ? " (not $found)" : ""} }}
${template.text()}{{- end }}
`;
}
