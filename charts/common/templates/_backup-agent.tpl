{{/*
(dict root command repository [env] [volumes] [volumeMounts] [rules]): the backup agent, if backup.url is set. The optional
ones are lists as YAML text. Without `rules` for its Role, it gets no token for the Kubernetes API.
*/}}
{{- define "common.backupAgent" -}}
{{- $root := .root }}
{{- $backup := $root.Values.backup }}
{{- if $backup.url }}
{{- if ne (hasPrefix "file:" $backup.url) (not (empty $backup.existingClaim)) }}
  {{- fail "A file:// backup.url needs backup.existingClaim, and a bucket takes none." }}
{{- end }}
{{- $agent := print $root.System "-backup-agent" }}
{{- $name := include "common.name" (list $root $agent) }}
{{- $metadata := dict "root" $root "name" $agent "app" $agent }}
{{- $settings := dict "BACKUP_URL" $backup.url }}
{{- range $key, $value := dict "BACKUP_SCHEDULE" $backup.schedule "BACKUP_RETENTION" $backup.retention "BACKUP_RECIPIENTS" (join "," $backup.recipients) }}
  {{- with $value }}{{ $_ := set $settings $key . }}{{ end }}
{{- end }}
{{- /* `coracle down` spares the claim that this annotation names. */}}
{{- $claim := ternary dict (dict "coracle.dev/backup-claim" $backup.existingClaim) (empty $backup.existingClaim) -}}
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "common.metadata" (set (omit $metadata) "annotations" $claim) | nindent 2 }}
data:
  {{- toYaml $settings | nindent 2 }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- include "common.metadata" (set (omit $metadata) "annotations" $backup.serviceAccountAnnotations) | nindent 2 }}
{{- if not .rules }}
automountServiceAccountToken: false
{{- else }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  {{- include "common.metadata" $metadata | nindent 2 }}
rules:
  {{- .rules | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  {{- include "common.metadata" $metadata | nindent 2 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }} }
subjects:
  - { kind: ServiceAccount, name: {{ $name }}, namespace: {{ quote $root.Release.Namespace }} }
{{- end }}
{{- if dig "networkPolicy" "enabled" true $root.Values }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "common.metadata" $metadata | nindent 2 }}
spec:
  podSelector:
    matchLabels:
      app: {{ $name }}
  policyTypes: [Ingress, Egress]
  ingress:
    - ports:
        - { port: 8080, protocol: TCP }
  # The bucket may have any address and port.
  egress:
    - {}
{{- end }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "common.metadata" $metadata | nindent 2 }}
spec:
  replicas: 1
  strategy:
    type: Recreate
  selector:
    matchLabels:
      app: {{ $name }}
  template:
    metadata:
      {{- include "common.podMetadata" (dict "root" $root "app" $agent "annotations" (dict "checksum/settings" (toJson $settings | sha256sum))) | nindent 6 }}
    spec:
      serviceAccountName: {{ $name }}
      terminationGracePeriodSeconds: 30
      {{- include "common.podSpec" (dict "root" $root "tolerations" (include "common.agentTolerations" . | fromYamlArray)) | nindent 6 }}
      containers:
        - name: agent
          {{- include "common.container" . | nindent 10 }}
          args: [backups, agent]
          ports:
            - { name: health, containerPort: 8080 }
          envFrom:
            - configMapRef:
                name: {{ $name }}
            - secretRef:
                name: {{ $backup.existingSecret | default $name | quote }}
                optional: {{ empty $backup.existingSecret }}
          env:
            {{- include "common.env" $root | nindent 12 }}
            - { name: BACKUP_SCRATCH, value: /scratch }
            {{- .env | default "" | nindent 12 }}
            {{- include "common.variables" $backup.extraEnvVars | nindent 12 }}
          livenessProbe:
            httpGet: { path: /healthz/live, port: health }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /healthz/ready, port: health }
            periodSeconds: 2
            timeoutSeconds: 5
          resources:
            {{- toYaml $backup.resources | nindent 12 }}
          volumeMounts:
            - { name: scratch, mountPath: /scratch }
            {{- .volumeMounts | default "" | nindent 12 }}
            {{- if $backup.existingClaim }}
            - { name: destination, mountPath: {{ quote (urlParse $backup.url).path }} }
            {{- end }}
            {{- include "common.list" $backup.extraVolumeMounts | nindent 12 }}
      volumes:
        - { name: scratch, emptyDir: {} }
        {{- .volumes | default "" | nindent 8 }}
        {{- with $backup.existingClaim }}
        - name: destination
          persistentVolumeClaim:
            claimName: {{ quote . }}
        {{- end }}
        {{- include "common.list" $backup.extraVolumes | nindent 8 }}
{{- end }}
{{- end }}

{{/* By default, a pod stays on a dead node for five minutes. Nothing would be archived meanwhile. */}}
{{- define "common.agentTolerations" -}}
- { key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute, tolerationSeconds: 10 }
- { key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 10 }
{{- end }}
