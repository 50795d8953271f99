{{/* /bank has what `netbank-lab pay` and `rehearse` read of a folder of `netbank init`. */}}
{{- define "netbank.folderMounts" -}}
{{- range $path := list
  "ca/partners-ca.pem" "ca/partners-ca-key.pem"
  "operator/operators-ca.pem" "operator/operator.token" "operator/me.pem" "operator/me-key.pem"
  "simulated-core/core.pem" "simulated-core/core-key.pem"
  "test/customer.ndjson" "test/partner.ndjson" "test/shop.pem" "test/shop-key.pem"
-}}
- {name: keys, mountPath: /bank/{{ $path }}, subPath: {{ base $path }}, readOnly: true}
{{ end -}}
- {name: folder, mountPath: /bank/test/bank.json, subPath: bank.json, readOnly: true}
- {name: folder, mountPath: /bank/simulated-core/accounts.ndjson, subPath: accounts.ndjson, readOnly: true}
- {name: tmp, mountPath: /tmp}
{{- end }}

{{- define "netbank.folderVolumes" -}}
- {name: keys, secret: {secretName: netbank-trial, defaultMode: 0440}}
- {name: folder, configMap: {name: netbank-trial}}
- {name: tmp, emptyDir: {}}
{{- end }}
