{{/* The parts of a node's pod. The files of deploy/kubernetes give the reasons, and a test keeps both alike. */}}

{{- define "netbank.command" -}}
--config=/config/netbank.yaml, {{ if .Values.trial }}"--customer-url=http://localhost:8080"{{ else }}"--customer-url=https://$(CUSTOMER_HOST)"{{ end }}
{{- end }}

{{- define "netbank.coordinatorArgs" -}}
- --data-dir=$(DATA_DIR)
- --peer-addr=0.0.0.0:7000
- --peer-advertise=$(POD_NAME).netbank-coordinators:7000
- --bootstrap-expect=3
- --join-token-file=/join/token
- --archive=$(ARCHIVE)
{{- if not .Values.trial }}
- --archive-credentials=/archive/credentials
{{- end }}
- --scale=kubernetes
- --scale-kubernetes=deployments/netbank-worker
{{- end }}

{{- define "netbank.container" -}}
name: netbank
image: {{ include "netbank.image" . }}
command: [/netbank, serve, {{ include "netbank.command" . }}]
envFrom:
  - configMapRef: {name: {{ include "netbank.envName" . }}}
readinessProbe:
  httpGet: {path: /readyz, port: customers}
  periodSeconds: 2
  timeoutSeconds: 2
  failureThreshold: 3
terminationMessagePolicy: FallbackToLogsOnError
{{ include "netbank.restricted" . }}
{{- end }}

{{/* For operators' commands inside the pod. */}}
{{- define "netbank.operatorEnv" -}}
{{- if .Values.trial -}}
- {name: NETBANK_OPERATOR, value: "https://localhost:9090"}
- {name: NETBANK_OPERATOR_TOKEN_FILE, value: /operator/operator.token}
- {name: NETBANK_OPERATOR_CA, value: /operator/operators-ca.pem}
- {name: NETBANK_OPERATOR_CERT, value: /operator/me.pem}
- {name: NETBANK_OPERATOR_KEY, value: /operator/me-key.pem}
{{- else -}}
- {name: NETBANK_OPERATOR_TOKEN_FILE, value: /run/netbank/operator.token}
{{- end }}
{{- end }}

{{- define "netbank.ports" -}}
- {name: customers, containerPort: 8080}
- {name: partners, containerPort: 8443}
- {name: metrics, containerPort: 9091}
{{- end }}

{{- define "netbank.mounts" -}}
- {name: config, mountPath: /config, readOnly: true}
- {name: run, mountPath: /run/netbank}
- {name: tmp, mountPath: /tmp}
- {name: authorities, mountPath: /authorities, readOnly: true}
- {name: kek, mountPath: /kek, readOnly: true}
- {name: gateway, mountPath: /gateway, readOnly: true}
- {name: partner, mountPath: /partner, readOnly: true}
- {name: core, mountPath: /core, readOnly: true}
{{- if .Values.trial }}
- {name: operator, mountPath: /operator, readOnly: true}
{{- end }}
{{- end }}

{{/* All but the volume config. */}}
{{- define "netbank.volumes" -}}
- {name: run, emptyDir: {medium: Memory, sizeLimit: 1Mi}}
- {name: tmp, emptyDir: {}}
- {name: authorities, configMap: {name: netbank-authorities, optional: true}}
- {name: kek, secret: {secretName: netbank-kek, defaultMode: 0440, optional: true}}
- {name: gateway, secret: {secretName: netbank-gateway, defaultMode: 0440, optional: true}}
- {name: partner, secret: {secretName: netbank-partner-tls, defaultMode: 0440, optional: true}}
- {name: core, secret: {secretName: netbank-core, defaultMode: 0440, optional: true}}
{{- if .Values.trial }}
- {name: operator, secret: {secretName: netbank-operator, defaultMode: 0440}}
{{- end }}
{{- end }}

{{- define "netbank.archiveVolume" -}}
{{- if .Values.trial -}}
- {name: archive, persistentVolumeClaim: {claimName: netbank-archive}}
{{- else -}}
- {name: archive, secret: {secretName: netbank-archive, defaultMode: 0440, optional: true}}
{{- end }}
{{- end }}

{{- define "netbank.archiveMount" -}}
- {name: archive, mountPath: /archive{{ if not .Values.trial }}, readOnly: true{{ end }}}
{{- end }}
