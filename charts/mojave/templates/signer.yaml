{{- include "common.init" . }}
{{- if .Values.signer.enabled }}
{{- $c := dict "root" $ "values" .Values.signer "app" "mojave-signer" "command" "mojave-signer" "repository" "coracle/mojave-signer" }}
{{- include "mojave.component" $c }}
{{- $optional := dict "coracle.dev/optional" "withdrawals wait while too few signers answer" }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "common.metadata" (dict "root" $ "name" "mojave-signer" "app" "mojave-signer" "annotations" $optional "maxLength" 52) | nindent 2 }}
spec:
  serviceName: {{ include "common.name" (list $ "mojave-signer") }}
  replicas: {{ int $c.values.replicaCount }}
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{ toJson $c.selector }}
  template:
    metadata:
      {{- include "common.podMetadata" $c | nindent 6 }}
    spec:
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 60
      {{- include "common.componentPodSpec" $c | nindent 6 }}
      initContainers:
        # Only this container sees the Secret. A signer that has no key in it creates its own.
        - name: copy-key
          {{- include "common.initContainer" $c | nindent 10 }}
          command:
            - /bin/sh
            - -ec
            - |
              if [ -f "/given-keys/$POD_NAME" ] && [ ! -s /keys/signer.key ]; then
                umask 007
                cat "/given-keys/$POD_NAME" > /keys/signer.key
              fi
          env:
            {{- include "common.identityEnv" (list "POD_NAME") | nindent 12 }}
          volumeMounts:
            - { name: given-keys, mountPath: /given-keys, readOnly: true }
            - { name: signer-key, mountPath: /keys }
        {{- include "common.list" $c.root.Values.extraInitContainers | nindent 8 }}
      containers:
        - name: mojave-signer
          {{- include "common.mainContainer" $c | nindent 10 }}
          {{- include "common.extraField" (list $c "args" "extraArgs") | nindent 10 }}
          # Not part of the release: a restore changes it, and a rollback must not take a vault away.
          envFrom:
            - configMapRef: { name: {{ include "common.name" (list $ "mojave-custody") }}, optional: true }
          env:
            {{- include "common.identityEnv" (list "POD_NAME") | nindent 12 }}
            - { name: SIGNER_DATADIR, value: /data/mojave/signer }
            - { name: SIGNER_KEY_FILE, value: /keys/signer.key }
            - { name: SIGNER_EXIT_PORT, value: "3911" }
            {{- include "mojave.bitcoinEnv" $c | nindent 12 }}
            {{- include "mojave.tokenEnv" $ | nindent 12 }}
            {{- include "common.componentEnv" (list $c) | nindent 12 }}
          ports:
            - { name: signer, containerPort: 3910 }
            - { name: exit, containerPort: 3911 }
            - { name: health, containerPort: 9595 }
          readinessProbe:
            httpGet: { path: /healthz/ready, port: health }
            periodSeconds: 2
            timeoutSeconds: 3
          livenessProbe:
            httpGet: { path: /healthz/live, port: health }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          volumeMounts:
            - { name: signer-datadir, mountPath: /data/mojave }
            - { name: signer-key, mountPath: /keys }
            {{- include "common.list" $c.root.Values.extraVolumeMounts | nindent 12 }}
        {{- include "common.list" $c.root.Values.extraContainers | nindent 8 }}
      volumes:
        - name: given-keys
          secret:
            secretName: {{ $c.values.existingKeysSecret | default (include "common.name" (list $ "mojave-signer-keys")) | quote }}
            optional: {{ empty $c.values.existingKeysSecret }}
        {{- include "common.list" $c.root.Values.extraVolumes | nindent 8 }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: signer-datadir
        labels: { app: {{ include "common.name" (list $ "mojave-signer") }} }
      spec:
        {{- include "common.claimTemplateSpec" (dict "root" $c.root "set" (include "common.name" (list $ "mojave-signer")) "claim" "signer-datadir") | nindent 8 }}
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: signer-key
        labels: { app: {{ include "common.name" (list $ "mojave-signer-key") }} }
      spec:
        {{- include "common.claimTemplateSpec" (dict "root" $c.root "set" (include "common.name" (list $ "mojave-signer")) "claim" "signer-key" "key" "keySize") | nindent 8 }}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "common.metadata" (dict "root" $ "name" "mojave-signer" "app" "mojave-signer" "annotations" $optional) | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{ toJson $c.selector }}
  ports:
    - { name: signer, port: 3910, targetPort: signer }
    - { name: exit, port: 3911, targetPort: exit }
---
{{ include "common.componentBudget" (list $c "mojave-signer") }}
{{- end }}
