{{- include "common.init" . }}
{{- $cronJob := .Values.backup.cronJob }}
{{- if and $cronJob.enabled .Values.persistence.enabled }}
apiVersion: batch/v1
kind: CronJob
metadata:
  {{- include "common.metadata" (dict "root" . "name" "kvstore-backup" "app" "kvstore-backup" "maxLength" 52) | nindent 2 }}
spec:
  schedule: {{ quote $cronJob.schedule }}
  concurrencyPolicy: Forbid
  startingDeadlineSeconds: 3600
  # A claim can't be deleted while even a finished pod refers to it.
  successfulJobsHistoryLimit: 0
  failedJobsHistoryLimit: 3
  jobTemplate:
    spec:
      backoffLimit: 3
      activeDeadlineSeconds: 21600
      template:
        metadata:
          {{- include "common.podMetadata" (dict "root" . "app" "kvstore-backup") | nindent 10 }}
        spec:
          restartPolicy: OnFailure
          automountServiceAccountToken: false
          {{- include "common.podSpec" (dict "root" .) | nindent 10 }}
          containers:
            - name: backup
              {{- include "kvstore.container" . | nindent 14 }}
              args: [backup, /backup, --keep, "{{ int $cronJob.keep }}", --min-keep, "{{ int $cronJob.minKeep }}", --from-replica, {{ if .Values.standby.url }}--skip-standby, {{ end }}--host, {{ .Installation }}-headless, --port, "5555"]
              env:
                {{- include "common.env" . | nindent 16 }}
                {{- include "kvstore.clientEnv" . | nindent 16 }}
              resources:
                {{- toYaml $cronJob.resources | nindent 16 }}
              volumeMounts:
                - { name: backup, mountPath: /backup }
                - { name: tls, mountPath: /tls, readOnly: true }
          volumes:
            - name: backup
              persistentVolumeClaim:
                claimName: {{ include "common.name" (list . "backup-pvc") }}
            {{- include "kvstore.tlsVolume" . | nindent 12 }}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  {{- include "common.metadata" (dict "root" . "name" "backup-pvc" "app" "kvstore-backup" "keep" true) | nindent 2 }}
spec:
  {{- include "common.claimSpec" (dict "root" . "size" $cronJob.size "storageClass" $cronJob.storageClass) | nindent 2 }}
---
{{ include "common.bindJob" (dict "root" . "claim" "backup-pvc" "app" "kvstore-backup" "command" "kvstore" "repository" "coracle/kvstore") }}
{{- if .Values.networkPolicy.enabled }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "common.metadata" (dict "root" . "name" "kvstore-backup-netpol" "app" "kvstore-backup") | nindent 2 }}
spec:
  podSelector:
    matchLabels:
      app: {{ .Installation }}-backup
  policyTypes: [Ingress, Egress]
  egress:
    - to:
        - podSelector:
            matchLabels:
              app: {{ .Installation }}
      ports:
        - { port: 5555, protocol: TCP }
    {{- include "common.dnsEgress" . | nindent 4 }}
{{- end }}
{{- end }}
