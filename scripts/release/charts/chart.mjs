/** Turns a system's objects into the parts of a Helm chart. One table for all systems lists what users can change. */
import { agentRows, agentSettings, backupValues, ifBackups } from "./backup.mjs";
import { secretsOf } from "./secrets.mjs";
import { Template, valueAt } from "./template.mjs";

const podOf = ({ spec }) => (spec?.jobTemplate?.spec ?? spec)?.template?.spec;

/**
 * What becomes a value, by kind of object; `*` is for every kind. Each row changes the template and adds the defaults
 * to the values.
 */
const rows = {
  "*": ({ template, object }) => {
    if (object.metadata.namespace) template.set(object.metadata, "namespace", "toJson .Release.Namespace");
    const pod = podOf(object);
    if (pod === undefined) return;
    template.setOptional(pod, "nodeSelector", ".Values.nodeSelector");
    if (pod.tolerations) template.append(pod, "tolerations", ".Values.tolerations");
    else template.setOptional(pod, "tolerations", ".Values.tolerations");
    template.setOptional(pod, "imagePullSecrets", ".Values.image.pullSecrets");
  },
  workloads({ template, object, values, isScaled, shards }) {
    const { name } = object.metadata;
    const pod = podOf(object);
    const [container] = pod.containers;
    const defaults = { resources: container.resources };
    template.set(container, "resources", `toJson ${valueAt("workloads", name, "resources")}`);
    if (pod.affinity) {
      defaults.affinity = pod.affinity;
      template.setOptional(pod, "affinity", valueAt("workloads", name, "affinity"));
    }
    if (object.spec.replicas !== undefined) {
      defaults.replicas = object.spec.replicas;
      const wanted = valueAt("workloads", name, "replicas");
      // Keep the present number of replicas, so that an upgrade does not undo the autoscaler's decision.
      const running = `lookup "apps/v1" "${object.kind}" .Release.Namespace "${name}"`;
      const plain = isScaled ? `dig "spec" "replicas" ${wanted} (${running})` : `toJson ${wanted}`;
      template.set(object.spec, "replicas", shards ? shardedReplicas(wanted, running, shards) : plain);
    }
    for (const { metadata, spec } of object.spec.volumeClaimTemplates ?? []) {
      defaults.storage = { ...defaults.storage, [metadata.name]: spec.resources.requests.storage };
      templateClaim(template, spec, valueAt("workloads", name, "storage", metadata.name));
    }
    setDefault(values, "workloads", name, defaults);
  },
  PersistentVolumeClaim({ template, object, values }) {
    const { name } = object.metadata;
    setDefault(values, "volumes", name, object.spec.resources.requests.storage);
    templateClaim(template, object.spec, valueAt("volumes", name));
    // Keep the data when the release is deleted.
    object.metadata.annotations = { ...object.metadata.annotations, "helm.sh/resource-policy": "keep" };
  },
  Service({ template, object, values }) {
    const { metadata, spec } = object;
    if (spec.clusterIP === "None") return;
    const { type = "ClusterIP", loadBalancerSourceRanges = [] } = spec;
    setDefault(values, "services", metadata.name, {
      type,
      annotations: metadata.annotations ?? {},
      loadBalancerSourceRanges,
    });
    const at = (key) => valueAt("services", metadata.name, key);
    template.set(spec, "type", `toJson ${at("type")}`);
    template.setOptional(metadata, "annotations", at("annotations"));
    template.setOptional(spec, "loadBalancerSourceRanges", at("loadBalancerSourceRanges"));
  },
  Ingress({ template, object, values }) {
    const { metadata, spec } = object;
    setDefault(values, "ingresses", metadata.name, { className: "", annotations: metadata.annotations ?? {} });
    template.setOptional(spec, "ingressClassName", valueAt("ingresses", metadata.name, "className"));
    template.setOptional(metadata, "annotations", valueAt("ingresses", metadata.name, "annotations"));
  },
  HorizontalPodAutoscaler({ template, object, values }) {
    const { metadata, spec } = object;
    const { minReplicas, maxReplicas } = spec;
    setDefault(values, "autoscalers", metadata.name, { minReplicas, maxReplicas });
    for (const key of ["minReplicas", "maxReplicas"])
      template.set(spec, key, `toJson ${valueAt("autoscalers", metadata.name, key)}`);
  },
  ConfigMap({ template, object, values }) {
    setDefault(values, "config", object.metadata.name, object.data);
    template.set(object, "data", `include "strings" ${valueAt("config", object.metadata.name)}`);
  },
};

/**
 * With shards, the number follows from SHARDS, and is never below what the Lease says the slots need: an upgrade must not
 * scale shards away. Only 0, which stops them all, is taken as it is.
 */
function shardedReplicas(wanted, running, { configMap, lease, defaultMembersPerShard }) {
  const found = `(lookup "coordination.k8s.io/v1" "Lease" .Release.Namespace "${lease}")`;
  const recorded = (key, otherwise) => `(dig "metadata" "annotations" "coracle.dev/${key}" ${otherwise} ${found})`;
  const setting = (key, otherwise) => `(get ${valueAt("config", configMap)} "${key}" | default ${otherwise})`;
  const members = recorded("members-per-shard", setting("MEMBERS_PER_SHARD", defaultMembersPerShard));
  // A Lease that was made anew lacks the number until all shards have reported. The pods that run are kept meanwhile.
  const unknown = `(ternary (dig "spec" "replicas" 0 (${running})) 0 (ne ${recorded("shards", '""')} ""))`;
  const needed = `(max (mul ${setting("SHARDS", 0)} ${members}) ${recorded("min-replicas", unknown)})`;
  return `ternary 0 (${needed} | default (int ${wanted})) (eq (int ${wanted}) 0)`;
}

const setDefault = (values, section, name, value) => {
  values[section] = { ...values[section], [name]: value };
};

function templateClaim(template, spec, size) {
  template.set(spec.resources.requests, "storage", `toJson ${size}`);
  template.setOptional(spec, "storageClassName", ".Values.storageClassName");
}

/**
 * Returns the templates by file name, and the default values, which result in `objects`. `ownImages` are the project's
 * own images, which a registry of the user's choice can provide. `shards` is `coracle.shards` of the system's
 * package.json. `agent` has the objects of the backup agent.
 */
export function chartOf(objects, ownImages, shards, agent) {
  const values = {
    image: { registry: "", tag: "", pullSecrets: [] },
    images: {},
    storageClassName: "",
    nodeSelector: {},
    tolerations: [],
    backup: backupValues,
  };
  const scaled = objects
    .filter(({ kind }) => kind === "HorizontalPodAutoscaler")
    .map(({ spec }) => spec.scaleTargetRef.name);
  const files = {};
  // Helm creates the namespace itself (--create-namespace).
  for (const given of [...objects, ...agent].filter(({ kind }) => kind !== "Namespace" && kind !== "Secret")) {
    const template = new Template(given);
    const { object } = template;
    const context = { template, object, values, shards, isScaled: scaled.includes(object.metadata.name) };
    templateImages(context, ownImages);
    rows["*"](context);
    if (["StatefulSet", "Deployment"].includes(object.kind)) rows.workloads(context);
    rows[object.kind]?.(context);
    for (const subject of object.subjects ?? []) template.set(subject, "namespace", "toJson .Release.Namespace");
    const isOfAgent = agent.includes(given);
    if (isOfAgent) agentRows[object.kind]?.(context);
    files[`${object.kind}-${object.metadata.name}.yaml`.toLowerCase()] = isOfAgent
      ? ifBackups(template.text())
      : template.text();
  }
  const agentName = agent.find(({ kind }) => kind === "Deployment").metadata.name;
  files[`configmap-${agentName}.yaml`] = ifBackups(agentSettings(agentName));
  for (const { name, keys, text } of secretsOf(objects, objects.map(podOf).filter(Boolean))) {
    if (keys.length > 0) setDefault(values, "secrets", name, Object.fromEntries(keys.map((key) => [key, ""])));
    files[`secret-${name}.yaml`] = text;
  }
  files["_helpers.tpl"] = helpers;
  return { files, values };
}

function templateImages({ template, object, values }, ownImages) {
  const pod = podOf(object);
  for (const container of [...(pod?.initContainers ?? []), ...(pod?.containers ?? [])]) {
    const command = ownImages.find(({ names }) => names.includes(container.image))?.command;
    const key = command ?? container.image.split("/").at(-1).replace(/:.*/, "");
    values.images[key] = container.image;
    const imageValue = valueAt("images", key);
    template.set(
      container,
      "image",
      command ? `include "image" (list . "${command}" ${imageValue})` : `toJson ${imageValue}`,
    );
  }
}

const helpers = `{{- /* Kubernetes takes strings alone here, and --set makes numbers. */ -}}
{{- define "strings" -}}
{ {{- range $key, $value := . }}{{ toJson $key }}: {{ toJson (toString $value) }}, {{ end -}} }
{{- end -}}
{{- /* Of this chart's own images: another registry has them all under their commands' names. */ -}}
{{- define "image" -}}
{{- $root := index . 0 -}}
{{- with $root.Values.image.registry -}}
{{- printf "%s/%s:%s" . (index $ 1) ($root.Values.image.tag | default $root.Chart.AppVersion | toString) | toJson -}}
{{- else -}}
{{- toJson (index . 2) -}}
{{- end -}}
{{- end -}}
`;
