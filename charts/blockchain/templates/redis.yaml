{{- include "common.init" . }}
{{- if .Values.redis.enabled }}
{{- $c := dict "root" $ "values" (omit .Values.redis "image") "app" "redis" "labels" (dict "component" "rate-limit") }}
{{- include "common.component" $c }}
{{- /* Its image has another user than ours. An id that the values change or remove is left so. */}}
{{- $security := $c.root.Values.podSecurityContext }}
{{- range $key, $id := $security }}{{ if eq (toJson $id) "10001" }}{{ $_ := set $security $key 999 }}{{ end }}{{ end }}
{{- $optional := dict "coracle.dev/optional" "each webserver counts requests for itself (RateLimit-Mode: local)" }}
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- include "common.metadata" (dict "root" $ "name" "redis" "app" "redis") | nindent 2 }}
automountServiceAccountToken: false
---
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "common.metadata" (dict "root" $ "name" "redis" "app" "redis" "labels" $c.labels "annotations" $optional) | nindent 2 }}
spec:
  replicas: {{ int $c.values.replicaCount }}
  # Two at once would each count requests for themselves.
  strategy: { type: Recreate }
  selector:
    matchLabels: {{ toJson $c.selector }}
  template:
    metadata:
      {{- include "common.podMetadata" $c | nindent 6 }}
    spec:
      serviceAccountName: {{ include "common.name" (list $ "redis") }}
      automountServiceAccountToken: false
      {{- include "common.componentPodSpec" $c | nindent 6 }}
      {{- include "common.extraField" (list $c "initContainers" "extraInitContainers") | nindent 6 }}
      containers:
        - name: redis
          image: {{ quote .Values.redis.image }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          securityContext:
            {{- toYaml $c.root.Values.containerSecurityContext | nindent 12 }}
          resources:
            {{- toYaml $c.values.resources | nindent 12 }}
          args: [redis-server, --save, "", --appendonly, "no", --maxmemory, 192mb, --maxmemory-policy, volatile-ttl]
          env:
            {{- include "common.componentEnv" (list $c) | nindent 12 }}
          ports:
            - { name: redis, containerPort: 6379 }
          readinessProbe:
            tcpSocket: { port: redis }
            periodSeconds: 5
          livenessProbe:
            tcpSocket: { port: redis }
            initialDelaySeconds: 10
            periodSeconds: 10
          volumeMounts:
            - { name: redis-data, mountPath: /data }
            {{- include "common.list" $c.root.Values.extraVolumeMounts | nindent 12 }}
        {{- include "common.list" $c.root.Values.extraContainers | nindent 8 }}
      volumes:
        - { name: redis-data, emptyDir: {} }
        {{- include "common.list" $c.root.Values.extraVolumes | nindent 8 }}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "common.metadata" (dict "root" $ "name" "redis" "app" "redis" "labels" (merge dict $c.labels ($c.values.service.labels | default dict)) "annotations" (merge dict $optional ($c.values.service.annotations | default dict))) | nindent 2 }}
spec:
  {{- include "common.serviceSpec" $c.values.service | nindent 2 }}
  selector: {{ toJson $c.selector }}
  ports:
    - name: redis
      port: 6379
      targetPort: redis
      {{- include "common.nodePort" $c.values.service | nindent 6 }}
{{- end }}
