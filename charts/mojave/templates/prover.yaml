{{- include "common.init" . }}
{{- $c := dict "root" $ "values" .Values.prover "app" "mojave-prover" "command" "mojave-prover" "repository" "coracle/mojave-prover" }}
{{- include "common.component" $c }}
{{- $optional := dict "coracle.dev/optional" "batches are not proven, and wait" }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "common.metadata" (dict "root" $ "name" "mojave-prover" "app" "mojave-prover" "annotations" $optional "maxLength" 52) | nindent 2 }}
spec:
  serviceName: {{ include "common.name" (list $ "mojave-prover") }}
  replicas: {{ int $c.values.replicaCount }}
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{ toJson $c.selector }}
  template:
    metadata:
      {{- include "common.podMetadata" $c | nindent 6 }}
    spec:
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 30
      {{- include "common.componentPodSpec" $c | nindent 6 }}
      {{- include "common.extraField" (list $c "initContainers" "extraInitContainers") | nindent 6 }}
      containers:
        - name: mojave-prover
          {{- include "common.mainContainer" $c | nindent 10 }}
          args:
            - --datadir=/data/mojave/prover
            - --prover.host=0.0.0.0
            - --prover.port=3900
            {{- include "common.list" $c.values.extraArgs | nindent 12 }}
          env:
            {{- include "common.componentEnv" (list $c) | nindent 12 }}
          ports:
            - { name: prover, containerPort: 3900 }
            - { name: health, containerPort: 9595 }
          readinessProbe:
            httpGet: { path: /healthz/ready, port: health }
            periodSeconds: 5
          livenessProbe:
            httpGet: { path: /healthz/live, port: health }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          volumeMounts:
            - { name: prover-datadir, mountPath: /data/mojave }
            {{- include "common.list" $c.root.Values.extraVolumeMounts | nindent 12 }}
        {{- include "common.list" $c.root.Values.extraContainers | nindent 8 }}
      {{- include "common.extraField" (list $c "volumes" "extraVolumes") | nindent 6 }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: prover-datadir
        labels: { app: {{ include "common.name" (list $ "mojave-prover") }} }
      spec:
        {{- include "common.claimTemplateSpec" (dict "root" $c.root "set" (include "common.name" (list $ "mojave-prover")) "claim" "prover-datadir") | nindent 8 }}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "common.metadata" (dict "root" $ "name" "mojave-prover" "app" "mojave-prover" "annotations" $optional) | nindent 2 }}
spec:
  clusterIP: None
  selector: {{ toJson $c.selector }}
  ports:
    - { name: prover, port: 3900, targetPort: prover }
