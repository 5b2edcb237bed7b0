{{- include "common.init" . }}
{{- include "common.checkStore" . }}
{{- include "kvstore.checkSize" . }}
{{- $podAnnotations := dict "checksum/settings" (include "kvstore.startSettings" . | sha256sum) "coracle.dev/announce-port" "5555" }}
{{- range $set := (include "kvstore.plan" . | fromJson).statefulSets }}
{{- with $ }}
{{- $annotations := merge dict ($set.annotations | default dict) (.Values.workloadAnnotations | default dict) }}
---
{{ include "common.renamingNote" . }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "common.metadata" (dict "root" . "name" (print "kvstore" (trimPrefix .Installation $set.name)) "app" "kvstore" "annotations" $annotations "maxLength" 52) | nindent 2 }}
spec:
  serviceName: {{ .Installation }}-headless
  replicas: {{ int $set.replicas }}
  # After an outage, any member may be the one that can lead. Updates still replace one pod at a time.
  podManagementPolicy: Parallel
  {{- include "common.storePolicies" (list . $set.name) | nindent 2 }}
  selector:
    matchLabels:
      {{- toYaml $set.selector | nindent 6 }}
  template:
    metadata:
      {{- include "common.podMetadata" (dict "root" . "app" "kvstore" "labels" $set.podLabels "annotations" $podAnnotations) | nindent 6 }}
    spec:
      serviceAccountName: {{ include "common.serviceAccountName" . }}
      terminationGracePeriodSeconds: {{ int .Values.terminationGracePeriodSeconds }}
      {{- if .Values.shareProcessNamespace }}
      shareProcessNamespace: true
      {{- end }}
      {{- include "common.podSpec" (dict "root" .) | nindent 6 }}
      {{- include "common.placement" (dict "root" . "podLabels" $set.podLabels
        "affinity" (include "kvstore.shards.affinity" $set | fromYaml)
        "constraints" (include "kvstore.shards.topologySpreadConstraints" $set | fromYamlArray)) | nindent 6 }}
      initContainers:
        - name: init-kvstore
          {{- include "kvstore.container" . | nindent 10 }}
          args: [init-role, --dir, /pod-info]
          env:
            {{- include "common.env" . | nindent 12 }}
            - { name: POD_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - name: MASTER_ORDINAL
              valueFrom:
                configMapKeyRef: { name: {{ .Installation }}-config, key: MASTER_ORDINAL }
          resources:
            {{- include "common.smallResources" . | nindent 12 }}
          volumeMounts:
            - { name: pod-info, mountPath: /pod-info }
        {{- include "common.list" .Values.extraInitContainers | nindent 8 }}
      containers:
        - name: kvstore
          {{- include "kvstore.container" . | nindent 10 }}
          args: [server]
          ports:
            - { name: client, containerPort: 5555 }
            - { name: replication, containerPort: 5556 }
            - { name: health, containerPort: 8080 }
            - { name: sentinel, containerPort: 26379 }
            - { name: bus, containerPort: 5557 }
            - { name: install, containerPort: 5559 }
          envFrom:
            - configMapRef:
                name: {{ .Installation }}-config
          env:
            {{- include "common.env" . | nindent 12 }}
            - { name: POD_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: POD_IP, valueFrom: { fieldRef: { fieldPath: status.podIP } } }
            - { name: POD_UID, valueFrom: { fieldRef: { fieldPath: metadata.uid } } }
            - { name: POD_NAMESPACE, valueFrom: { fieldRef: { fieldPath: metadata.namespace } } }
            - { name: DATA_DIR, value: /data }
            - { name: LEASE_NAME, value: {{ .Installation }}-leader }
            - { name: MEMBERS_SECRET, value: {{ .Installation }}-members }
            - { name: LABEL_SELECTOR, value: app={{ .Installation }} }
            - { name: SERVICE_NAME, value: {{ .Installation }}-headless }
            - { name: SERVICE_PORT_NAME, value: replication }
            - { name: SENTINEL_PORT, value: "26379" }
            # Changes reach a running pod only through files.
            - { name: MASTER_ORDINAL, value: "" }
            - { name: MASTER_ORDINAL_FILE, value: /config/MASTER_ORDINAL }
            - { name: SHARDS_FILE, value: /config/SHARDS }
            - { name: MEMBERS_PER_SHARD_FILE, value: /config/MEMBERS_PER_SHARD }
            - { name: KVSTORE_PASSWORDS_FILE, value: /auth/password }
            - { name: SENTINEL_PASSWORDS_FILE, value: /auth/sentinel-password }
            {{- include "kvstore.clientEnv" . | nindent 12 }}
            {{- include "common.extraEnv" . | nindent 12 }}
          {{- include "common.probes" (dict "root" . "port" "health") | nindent 10 }}
          resources:
            {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: config, mountPath: /config, readOnly: true }
            - { name: auth, mountPath: /auth, readOnly: true }
            - { name: tls, mountPath: /tls, readOnly: true }
            - { name: pod-info, mountPath: /pod-info, readOnly: true }
            - { name: tmp, mountPath: /tmp }
            {{- include "common.list" .Values.extraVolumeMounts | nindent 12 }}
        {{- include "common.list" .Values.extraContainers | nindent 8 }}
      volumes:
        {{- include "kvstore.authVolume" . | nindent 8 }}
        {{- include "kvstore.tlsVolume" . | nindent 8 }}
        - name: config
          configMap:
            name: {{ .Installation }}-config
        - { name: pod-info, emptyDir: {} }
        - { name: tmp, emptyDir: {} }
        {{- if not .Values.persistence.enabled }}
        - { name: data, emptyDir: {} }
        {{- end }}
        {{- include "common.list" .Values.extraVolumes | nindent 8 }}
  {{- include "common.dataClaim" (list . $set.name $set.replicas) | nindent 2 }}
{{- end }}
{{- end }}
