{{- /* Runs `netbank config check` with the new image and settings, as both roles, before anything changes. A new trial has no secrets yet. */}}
{{- $hook := ternary "pre-upgrade,pre-rollback" "pre-install,pre-upgrade,pre-rollback" .Values.trial }}
{{- range $name := list "config" "env" }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: netbank-check-{{ $name }}
  annotations:
    helm.sh/hook: {{ $hook }}
    helm.sh/hook-weight: "-1"
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
{{ include (print "netbank." $name) $ }}
---
{{- end }}
apiVersion: batch/v1
kind: Job
metadata:
  name: netbank-check
  annotations:
    helm.sh/hook: {{ $hook }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: 0
  template:
    metadata:
      labels: {app.kubernetes.io/component: check}
    spec:
      restartPolicy: Never
      # The check of --scale reads the account's files, but makes no call.
      automountServiceAccountToken: true
      {{- include "netbank.pod" . | nindent 6 }}
      containers:
        {{- range $role := list "coordinator" "worker" }}
        - name: {{ $role }}
          image: {{ include "netbank.image" $ }}
          command: [/netbank, config, check, {{ include "netbank.command" $ }}]
          args:
            {{- ternary (include "netbank.coordinatorArgs" $) "- --role=worker" (eq $role "coordinator") | nindent 12 }}
          envFrom:
            - configMapRef: {name: netbank-check-env}
          env:
            - {name: POD_NAME, value: netbank-coordinator-0}
          {{- include "netbank.restricted" $ | nindent 10 }}
          {{- include "netbank.jobResources" $ | nindent 10 }}
          volumeMounts:
            {{- include "netbank.mounts" $ | nindent 12 }}
            - {name: data, mountPath: /data}
            - {name: archive, mountPath: /archive, readOnly: true}
        {{- end }}
      volumes:
        - {name: config, configMap: {name: netbank-check-config}}
        {{- include "netbank.volumes" . | nindent 8 }}
        - {name: data, emptyDir: {}}
        - {name: archive, secret: {secretName: netbank-archive, defaultMode: 0440, optional: true}}
