{{- /*
A Role grants whole objects, and whoever may change a pod template can mount every Secret of the namespace. This confines
the guard to its fields. It lists what may change, so it also covers the fields that Kubernetes will add.
*/}}
{{- include "common.init" . }}
{{- if and (include "common.hasGuard" .) .Values.rolloutGuard.admissionPolicy }}
{{- $app := print .System "-guard" }}
{{- $name := printf "%s-guard.%s" .Installation .Release.Namespace }}
{{- $metadata := omit (include "common.metadata" (dict "root" . "name" $app "app" $app) | fromYaml) "namespace" }}
{{- $_ := set $metadata "name" $name }}
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  {{- toYaml $metadata | nindent 2 }}
spec:
  failurePolicy: Fail
  # With its defaults written out: server-side apply compares this as a whole.
  matchConstraints:
    matchPolicy: Equivalent
    objectSelector: {}
    namespaceSelector:
      matchLabels: { kubernetes.io/metadata.name: {{ quote .Release.Namespace }} }
    resourceRules:
      - { apiGroups: [apps], apiVersions: [v1], resources: [statefulsets, statefulsets/status], operations: [UPDATE], scope: Namespaced }
      - { apiGroups: [""], apiVersions: [v1], resources: [persistentvolumeclaims], operations: [UPDATE], scope: Namespaced }
  matchConditions:
    - name: is-guard
      expression: request.userInfo.username == 'system:serviceaccount:{{ .Release.Namespace }}:{{ .Installation }}-guard'
  variables:
    # Untyped, so that an object's fields can be listed.
    - { name: after, expression: dyn(object) }
    - { name: before, expression: dyn(oldObject) }
  validations:
    {{- range $path, $fields := include "common.guardFields" . | fromYaml }}
    {{- $after := printf "variables.after.?%s.orValue({})" (replace "." ".?" $path) }}
    {{- $before := replace "after" "before" $after }}
    - message: In {{ $path }}, the rollout guard may change only {{ join ", " $fields }}.
      reason: Forbidden
      expression: >-
        [{{ $after }}].all(a, [{{ $before }}].all(b,
        [a, b].all(side, side.all(key, key in {{ toJson $fields }} || (key in a && key in b && a[key] == b[key])))))
    {{- end }}
    {{- range $path, $rule := include "common.guardValues" . | fromYaml }}
    {{- $field := replace "." ".?" $path }}
    - message: The rollout guard may set {{ $path }} only {{ $rule.to }}.
      reason: Forbidden
      expression: >-
        variables.after.?{{ $field }}.orValue(null) == variables.before.?{{ $field }}.orValue(null)
        || [variables.after.?{{ $field }}.orValue(null)].all(value, {{ $rule.if }})
    {{- end }}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  {{- toYaml $metadata | nindent 2 }}
spec:
  policyName: {{ $name }}
  validationActions: [Deny]
{{- end }}

{{- /* What may change in each part of a StatefulSet or a PVC. */}}
{{- define "common.guardFields" -}}
metadata: [annotations, ownerReferences, managedFields, generation, resourceVersion]
metadata.annotations: [coracle.dev/guard-probes, helm.sh/resource-policy]
spec: [updateStrategy, minReadySeconds, replicas, resources]
spec.updateStrategy: [rollingUpdate]
spec.updateStrategy.rollingUpdate: [partition, maxUnavailable]
spec.resources: [requests]
spec.resources.requests: [storage]
status: [currentRevision]
{{- end }}

{{- define "common.guardValues" -}}
spec.updateStrategy.rollingUpdate.partition: { to: to begin or end a hold, if: "value in [0, 1000000]" }
# Kubernetes 1.37 adds it to the first partition.
spec.updateStrategy.rollingUpdate.maxUnavailable: { to: to its default, if: value == 1 }
spec.minReadySeconds: { to: to hold a validator, if: "value == 315360000 && request.name.startsWith('{{ .Installation }}-node-')" }
spec.replicas: { to: to undo a scale-down, if: value > variables.before.spec.replicas }
# Any other revision would bring a former template back.
status.currentRevision: { to: to the newest revision, if: value == variables.before.status.updateRevision }
# Kubernetes deletes an object whose owner is gone.
metadata.ownerReferences:
  to: from a shard to the first StatefulSet
  if: >-
    request.resource.resource == 'statefulsets' && request.name.startsWith('{{ .Installation }}-shard-')
    && (value == null || value.all(owner, owner.kind == 'StatefulSet' && owner.name == '{{ .Installation }}'))
{{- end }}
