{{- $name := include "ringpost.name" . }}
{{- $replicas := int .Values.replicas }}
{{- $shutdown := .Values.shutdown }}
{{- $drainSeconds := add $shutdown.graceSeconds 15 }}
{{- /* Kubernetes would stop all surplus pods at once, with the replicas that they hold. A node that has left is never ready. */}}
{{- range untilStep $replicas (dig "spec" "replicas" 0 (lookup "apps/v1" "StatefulSet" .Release.Namespace $name) | int) 1 }}
{{- $pod := printf "%s-%d" $name . }}
{{- range dig "status" "conditions" list (lookup "v1" "Pod" $.Release.Namespace $pod) }}
{{- if and (eq .type "Ready") (eq .status "True") }}
{{- fail (printf "Cannot lower replicas to %d: %s is still a member. Fix: run \"kubectl exec -n %s %s -- ringpost leave\" first." $replicas $pod $.Release.Namespace $pod) }}
{{- end }}
{{- end }}
{{- end }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "ringpost.labels" . | nindent 4 }}
spec:
  replicas: {{ $replicas }}
  serviceName: {{ $name }}-peers
  # No pod is ready without the others, so starting them in order would never get past the first.
  podManagementPolicy: Parallel
  # Older versions of Kubernetes ignore this under Parallel. The readiness probe and the preStop hook alone make a rollout safe.
  minReadySeconds: 15
  persistentVolumeClaimRetentionPolicy: { whenDeleted: Retain, whenScaled: Retain }
  selector:
    matchLabels: {{- include "ringpost.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- merge (include "ringpost.selector" . | fromYaml) .Values.podLabels | toYaml | nindent 8 }}
      annotations:
        {{- with .Values.podAnnotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
        # A ConfigMap would change under all running pods at once. Here, a mistake reaches only the first pod of a rollout.
        ringpost/config: | {{- include "ringpost.config" . | trim | nindent 10 }}
    spec:
      # The links of a Service named ringpost would look like configuration: RINGPOST_PORT and so on.
      enableServiceLinks: false
      automountServiceAccountToken: false
      # The delay, the drain, and the stop after SIGTERM.
      terminationGracePeriodSeconds: {{ add $shutdown.delaySeconds $drainSeconds $drainSeconds }}
      {{- range $field := list "serviceAccountName" "priorityClassName" "nodeSelector" "tolerations" }}
      {{- with get $.Values $field }}
      {{ $field }}: {{ toJson . }}
      {{- end }}
      {{- end }}
      {{- with .Values.image.pullSecrets }}
      imagePullSecrets:
        {{- range . }}
        - name: {{ quote . }}
        {{- end }}
      {{- end }}
      securityContext:
        runAsNonRoot: true
        runAsUser: 2580
        runAsGroup: 2580
        fsGroup: 2580
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
        # Mail clients are told the ports that the node listens on, so those must be the public ones.
        sysctls:
          - { name: net.ipv4.ip_unprivileged_port_start, value: "0" }
      {{- $pods := dict "matchLabels" (include "ringpost.selector" . | fromYaml) }}
      {{- $sameHost := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" $pods }}
      affinity:
        podAntiAffinity:
          {{- if eq .Values.spread.hosts "required" }}
          requiredDuringSchedulingIgnoredDuringExecution:
            - {{ toJson $sameHost }}
          {{- else }}
          preferredDuringSchedulingIgnoredDuringExecution:
            - { weight: 100, podAffinityTerm: {{ toJson $sameHost }} }
          {{- end }}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: {{ eq .Values.spread.zones "required" | ternary "DoNotSchedule" "ScheduleAnyway" }}
          labelSelector: {{ toJson $pods }}
      containers:
        - name: ringpost
          {{- $repository := required "image.repository is not set. Fix: build packaging/docker/Dockerfile, push the image, and name it here." .Values.image.repository }}
          {{- if regexMatch "[:@][^/]*$" $repository }}
          {{- fail (printf "image.repository (%s) has a tag or a digest. Fix: move the tag to image.tag. Write a digest there as TAG@sha256:DIGEST." $repository) }}
          {{- end }}
          image: {{ printf "%s:%s" $repository (.Values.image.tag | default .Chart.AppVersion) | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          env:
            - name: POD_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: RINGPOST_JOIN_SELF
              value: $(POD_NAME).{{ include "ringpost.mesh" . }}
            - name: RINGPOST_JOIN_SECRET_FILE
              value: /etc/ringpost/keys/join-secret
            - name: RINGPOST_SETUP_ADDRESS
              value: {{ required "address is not set. Fix: set it to the first account, such as you@example.org." .Values.address | quote }}
            - name: RINGPOST_SETUP_PASSWORD_FILE
              value: /etc/ringpost/keys/password
            {{- if not (hasKey .Values.config "node.host") }}
            - name: RINGPOST_NODE_HOST
              valueFrom: { fieldRef: { fieldPath: spec.nodeName } }
            {{- end }}
            {{- if not (hasKey .Values.config "node.zone") }}
            # Kubernetes 1.35 copies this label from the node. Without it, the variable is empty.
            - name: RINGPOST_NODE_ZONE
              valueFrom: { fieldRef: { fieldPath: "metadata.labels['topology.kubernetes.io/zone']" } }
            {{- end }}
            {{- with .Values.extraEnv }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          ports:
            - { name: mesh, containerPort: 2580 }
            {{- range $listener, $port := include "ringpost.ports" . | fromYaml }}
            {{- if $port }}
            - { name: {{ $listener }}, containerPort: {{ $port }} }
            {{- end }}
            {{- end }}
          {{- if .Values.maintenance }}
          # Process 1 ignores a signal for which it has no handler.
          command: [sh, -c]
          args: ["trap 'exit 0' TERM; sleep infinity & wait"]
          {{- else }}
          command: [ringpost]
          args:
            - start
            {{- range $key, $value := .Values.settings }}
            {{- /* JSON keeps a large number out of exponent form. Kubernetes reads $$ as $. */}}
            - {{ printf "--set=%s=%s" $key (kindIs "string" $value | ternary $value (toJson $value)) | replace "$" "$$" | quote }}
            {{- end }}
          # With --data, a probe of a ready node loads no commands and no configuration.
          # An hour, because a restart would only repeat the recovery of a large store.
          startupProbe:
            exec: { command: [ringpost, health, --live, --data, /var/lib/ringpost/data] }
            periodSeconds: 5
            timeoutSeconds: 15
            failureThreshold: 720
          livenessProbe:
            exec: { command: [ringpost, health, --live, --data, /var/lib/ringpost/data] }
            periodSeconds: 30
            timeoutSeconds: 15
            failureThreshold: 4
          # The disks fill up together. If all pods left the Service then, no user could delete mail.
          readinessProbe:
            exec: { command: [ringpost, health, --ignore-space, --data, /var/lib/ringpost/data] }
            periodSeconds: 10
            timeoutSeconds: 15
            failureThreshold: 2
          {{- if gt $replicas 1 }}
          lifecycle:
            preStop:
              exec:
                # The timeout leaves time for a clean stop when no other node can take over.
                command: [sh, -c, "sleep {{ int $shutdown.delaySeconds }}; timeout {{ $drainSeconds }} ringpost drain"]
          {{- end }}
          {{- end }}
          resources: {{- toYaml .Values.resources | nindent 12 }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          terminationMessagePolicy: FallbackToLogsOnError
          volumeMounts:
            - { name: data, mountPath: /var/lib/ringpost }
            - { name: config, mountPath: /etc/ringpost, readOnly: true }
            - { name: cache, mountPath: /var/cache/ringpost }
            - { name: tmp, mountPath: /tmp }
            {{- with .Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        - name: config
          projected:
            # 0440
            defaultMode: 288
            sources:
              - downwardAPI:
                  items:
                    - { path: ringpost.toml, fieldRef: { fieldPath: "metadata.annotations['ringpost/config']" } }
              - secret:
                  name: {{ include "ringpost.secretName" . | quote }}
                  items:
                    - { key: store-key, path: keys/store-key }
                    - { key: join-secret, path: keys/join-secret }
                    - { key: password, path: keys/password }
              {{- with .Values.tls.secretName }}
              - secret:
                  name: {{ quote . }}
                  items:
                    - { key: tls.crt, path: tls/tls.crt }
                    - { key: tls.key, path: tls/tls.key }
              {{- end }}
        - { name: cache, emptyDir: {} }
        - { name: tmp, emptyDir: {} }
        {{- with .Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  # This part is immutable, so it has no label with a version.
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.storage.size }}
