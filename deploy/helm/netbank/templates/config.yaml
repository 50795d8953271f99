apiVersion: v1
kind: ConfigMap
metadata:
  name: netbank-config
{{ include "netbank.config" . }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: netbank-env
{{ include "netbank.env" . }}
