{{- include "common.init" . }}
{{- $c := dict "root" $ "values" .Values.sequencer "app" "mojave-sequencer" "command" "mojave-sequencer" "repository" "coracle/mojave-sequencer" }}
{{- include "mojave.component" $c }}
{{- $prover := include "common.name" (list $ "mojave-prover") }}
{{- $provers := list }}
{{- range int .Values.prover.replicaCount | until }}{{ $provers = append $provers (printf "http://%s-%d.%s:3900" $prover . $prover) }}{{ end }}
{{- if lt (len $provers) 2 }}{{ $provers = list (printf "http://%s:3900" $prover) }}{{ end }}
{{- $keySecret := $c.values.existingSecret | default (include "common.name" (list $ "sequencer-secrets")) }}
{{ include "common.renamingNote" $ }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "common.metadata" (dict "root" $ "name" "mojave-sequencer-deployment" "app" "mojave-sequencer" "maxLength" 52) | nindent 2 }}
spec:
  serviceName: {{ include "common.name" (list $ "mojave-sequencer-headless") }}
  replicas: {{ int $c.values.replicaCount }}
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{ toJson $c.selector }}
  template:
    metadata:
      {{- include "common.podMetadata" $c | nindent 6 }}
    spec:
      serviceAccountName: {{ include "common.name" (list $ "sequencer-sa") }}
      terminationGracePeriodSeconds: 60
      {{- include "common.componentPodSpec" $c | nindent 6 }}
      initContainers:
        # For people and scripts. Only the Lease decides who leads.
        - name: init-role
          {{- include "common.initContainer" $c | nindent 10 }}
          command:
            - /bin/sh
            - -c
            - |
              ordinal=${POD_NAME##*-}
              role=secondary
              if [ "$ordinal" = 0 ]; then role=primary; fi
              echo "$ordinal" > /data/mojave/statefulset-ordinal
              echo "$role" > /data/mojave/role
              mkdir -p /data/mojave/sequencer
          env:
            {{- include "common.identityEnv" (list "POD_NAME") | nindent 12 }}
          volumeMounts:
            - { name: sequencer-datadir, mountPath: /data/mojave }
        {{- include "common.list" $c.root.Values.extraInitContainers | nindent 8 }}
      containers:
        - name: mojave-sequencer
          {{- include "common.mainContainer" $c | nindent 10 }}
          args:
            - --datadir=/data/mojave/sequencer
            - --http.addr=0.0.0.0
            - --http.port=18545
            - --p2p.port=30305
            - {{ print "--prover.address=" (($c.values.config).PROVER_ADDRESS | default (join "," $provers)) | toJson }}
            {{- include "common.list" $c.values.extraArgs | nindent 12 }}
          # Not part of the release: a restore changes it, and a rollback must not take a vault away.
          envFrom:
            - configMapRef: { name: {{ include "common.name" (list $ "mojave-custody") }}, optional: true }
          env:
            {{- include "common.identityEnv" (list "POD_NAME" "POD_NAMESPACE" "POD_UID" "POD_IP") | nindent 12 }}
            - { name: ETHREX_DATADIR, value: /data/mojave/sequencer }
            - { name: LEASE_NAME, value: {{ include "common.name" (list $ "sequencer-leader") }} }
            - { name: LABEL_SELECTOR, value: app={{ $c.selector.app }} }
            - { name: SERVICE_NAME, value: {{ include "common.name" (list $ "mojave-sequencer-headless") }} }
            - { name: SERVICE_PORT_NAME, value: replication }
            - { name: MEMBERS_SECRET, value: {{ include "common.name" (list $ "sequencer-members") }} }
            # The user's own Secret is waited for. Without it, the rollup would begin with another key.
            - name: PRIVATE_KEY
              valueFrom:
                secretKeyRef: { name: {{ quote $keySecret }}, key: private-key, optional: {{ empty $c.values.existingSecret }} }
            {{- include "mojave.bitcoinEnv" $c | nindent 12 }}
            {{- include "mojave.tokenEnv" $ | nindent 12 }}
            {{- include "common.componentEnv" (list $c) | nindent 12 }}
          ports:
            - { name: http, containerPort: 18545 }
            - { name: p2p, containerPort: 30305 }
            - { name: p2p-udp, containerPort: 30305, protocol: UDP }
            - { name: replication, containerPort: 30306 }
            - { name: health, containerPort: 9595 }
          readinessProbe:
            httpGet: { path: /healthz/ready, port: health }
            periodSeconds: 1
            timeoutSeconds: 4
            failureThreshold: 3
            {{- include "common.guardedReadiness" $ | nindent 12 }}
          livenessProbe:
            httpGet: { path: /healthz/live, port: health }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          volumeMounts:
            - { name: sequencer-datadir, mountPath: /data/mojave }
            {{- include "common.list" $c.root.Values.extraVolumeMounts | nindent 12 }}
        {{- include "common.list" $c.root.Values.extraContainers | nindent 8 }}
      {{- include "common.extraField" (list $c "volumes" "extraVolumes") | nindent 6 }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: sequencer-datadir
        labels: { app: {{ include "common.name" (list $ "mojave-sequencer") }} }
      spec:
        {{- include "common.claimTemplateSpec" (dict "root" $c.root "set" (include "common.name" (list $ "mojave-sequencer-deployment")) "claim" "sequencer-datadir") | nindent 8 }}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "common.metadata" (dict "root" $ "name" "mojave-sequencer-headless" "app" "mojave-sequencer") | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{ toJson $c.selector }}
  ports:
    - { name: http, port: 18545, targetPort: http }
    - { name: p2p, port: 30305, targetPort: p2p }
    - { name: replication, port: 30306, targetPort: replication }
    - { name: health, port: 9595, targetPort: health }
---
apiVersion: v1
kind: Service
metadata:
  {{- include "common.metadata" (dict "root" $ "name" "mojave-sequencer" "app" "mojave-sequencer" "labels" $c.values.service.labels "annotations" $c.values.service.annotations) | nindent 2 }}
spec:
  {{- include "common.serviceSpec" $c.values.service | nindent 2 }}
  selector: {{ toJson $c.selector }}
  ports:
    - name: http
      port: 18545
      targetPort: http
      {{- include "common.nodePort" $c.values.service | nindent 6 }}
    - { name: p2p, port: 30305, targetPort: p2p }
    - { name: p2p-udp, port: 30305, protocol: UDP, targetPort: p2p-udp }
---
{{ include "common.componentBudget" (list $c "mojave-sequencer") }}
