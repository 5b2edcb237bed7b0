{{- include "common.init" . }}
{{- $c := dict "root" $ "values" .Values.webserver "app" "webserver" "command" "blockchain" "repository" "blockchain-node" "files" (include "blockchain.rateLimits" $) }}
{{- include "blockchain.component" $c }}
{{- $secret := include "blockchain.secretName" $ }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "common.metadata" (dict "root" $ "name" "webserver" "app" "webserver" "labels" $c.labels "maxLength" 52) | nindent 2 }}
spec:
  serviceName: {{ include "common.name" (list $ "webserver-headless") }}
  {{- include "blockchain.replicas" $c | nindent 2 }}
  selector:
    matchLabels: {{ toJson $c.selector }}
  template:
    metadata:
      {{- include "common.podMetadata" $c | nindent 6 }}
    spec:
      serviceAccountName: {{ include "common.name" (list $ "webserver") }}
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 60
      {{- include "common.componentPodSpec" $c | nindent 6 }}
      initContainers:
        # Adds the API keys that the Secret lacks, so that all webservers have the same.
        - name: api-keys
          {{- include "common.initContainer" $c | nindent 10 }}
          command: [blockchain, api-keys, --secret, {{ $secret }}]
          env:
            {{- include "common.env" $ | nindent 12 }}
            {{- include "common.identityEnv" (list "POD_NAMESPACE") | nindent 12 }}
            - name: WALLET_FILE
              valueFrom:
                configMapKeyRef: { name: {{ include "common.name" (list $ "blockchain-config") }}, key: WALLET_FILE }
          volumeMounts:
            - { name: webserver-wallets, mountPath: /app/wallets }
            - { name: api-token, mountPath: /var/run/secrets/kubernetes.io/serviceaccount, readOnly: true }
        - name: wait-for-miner
          {{- include "common.initContainer" $c | nindent 10 }}
          command:
            - sh
            - -c
            - |
              for attempt in $(seq 60); do
                nc -z -w 2 {{ include "common.name" (list $ "miner-service") }} 2001 && exit 0
                echo "waiting for miner ($attempt of 60)"
                sleep 1
              done
              echo "miner is not there: going on without"
        {{- if .Values.redis.enabled }}
        - name: wait-for-redis
          {{- include "common.initContainer" $c | nindent 10 }}
          command:
            - sh
            - -c
            - |
              nc -z -w 2 {{ include "common.name" (list $ "redis") }} 6379 && exit 0
              echo "waiting for redis"
              sleep 1
              nc -z -w 2 {{ include "common.name" (list $ "redis") }} 6379 && exit 0
              echo "redis is not there: going on without"
        {{- end }}
        {{- include "common.list" $c.root.Values.extraInitContainers | nindent 8 }}
      containers:
        - name: blockchain-node
          {{- include "common.mainContainer" $c | nindent 10 }}
          ports:
            - { name: web, containerPort: 8080 }
            - { name: p2p, containerPort: 2001 }
            - { name: health, containerPort: 9090 }
          envFrom:
            - configMapRef: { name: {{ include "common.name" (list $ "blockchain-config") }} }
          env:
            {{- include "blockchain.env" $c | nindent 12 }}
            - { name: WEB_SERVICE_NAME, value: {{ include "common.name" (list $ "webserver-headless") }} }
            - { name: RL_SETTINGS_PATH, value: /app/Settings.toml }
            - name: BITCOIN_API_ADMIN_KEY
              valueFrom:
                secretKeyRef: { name: {{ $secret }}, key: BITCOIN_API_ADMIN_KEY, optional: true }
            - name: BITCOIN_API_WALLET_KEY
              valueFrom:
                secretKeyRef: { name: {{ $secret }}, key: BITCOIN_API_WALLET_KEY, optional: true }
          startupProbe:
            httpGet: { path: /api/health/live, port: web }
            periodSeconds: 1
            failureThreshold: 300
          livenessProbe:
            httpGet: { path: /api/health/live, port: web }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 3
          readinessProbe:
            httpGet: { path: /api/health/ready, port: web }
            periodSeconds: 5
            timeoutSeconds: 3
            failureThreshold: 3
          volumeMounts:
            - { name: webserver-data, mountPath: /app/data }
            - { name: webserver-wallets, mountPath: /app/wallets }
            - { name: tmp, mountPath: /tmp }
            - { name: witness-token, mountPath: /var/run/secrets/kubernetes.io/serviceaccount, readOnly: true }
            - { name: rate-limit-settings, mountPath: /app/Settings.toml, subPath: Settings.toml, readOnly: true }
            {{- include "common.list" $c.root.Values.extraVolumeMounts | nindent 12 }}
        {{- include "common.list" $c.root.Values.extraContainers | nindent 8 }}
      volumes:
        - { name: tmp, emptyDir: {} }
        - name: witness-token
          secret: { secretName: {{ $.Installation }}-witness, optional: true }
        - name: rate-limit-settings
          configMap: { name: {{ include "common.name" (list $ "rate-limit-settings") }} }
        - name: api-token
          projected:
            sources:
              - serviceAccountToken:
                  path: token
                  expirationSeconds: 3600
              - configMap:
                  name: kube-root-ca.crt
                  items:
                    - key: ca.crt
                      path: ca.crt
              - downwardAPI:
                  items:
                    - path: namespace
                      fieldRef:
                        fieldPath: metadata.namespace
        {{- include "common.list" $c.root.Values.extraVolumes | nindent 8 }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: webserver-data
      spec:
        {{- include "common.claimTemplateSpec" (dict "root" $c.root "set" (include "common.name" (list $ "webserver")) "claim" "webserver-data") | nindent 8 }}
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: webserver-wallets
      spec:
        {{- include "common.claimTemplateSpec" (dict "root" $c.root "set" (include "common.name" (list $ "webserver")) "claim" "webserver-wallets" "key" "walletsSize") | nindent 8 }}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "common.metadata" (dict "root" $ "name" "webserver-headless" "app" "webserver" "labels" (dict "service-type" "headless")) | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{ toJson $c.selector }}
  ports:
    - { name: web, port: 8080, targetPort: web }
    - { name: p2p, port: 2001, targetPort: p2p }
    - { name: health, port: 9090, targetPort: health }
---
apiVersion: v1
kind: Service
metadata:
  {{- include "common.metadata" (dict "root" $ "name" "webserver-service" "app" "webserver" "labels" $c.values.service.labels "annotations" $c.values.service.annotations) | nindent 2 }}
spec:
  {{- include "common.publicServiceSpec" (list $ "webserver-service" $c.values.service) | nindent 2 }}
  selector: {{ toJson $c.selector }}
  ports:
    - name: web
      port: 8080
      targetPort: web
      {{- include "common.nodePort" $c.values.service | nindent 6 }}
    - { name: p2p, port: 2101, targetPort: p2p }
---
{{ include "common.componentBudget" (list $c "webserver-pdb") }}
