# A coordinator on {{.Node.Host}}. The keys are the flags of `netbank serve --help-all`. Paths are relative to this file.
{{- if .Local}}
# After a change, run `netbank config check --config netbank.yaml`, and restart one node at a time.
{{- else}}
# Change it in the bank's folder, and run deploy.sh, which checks it and restarts one node at a time.
{{- end}}

# This node.
data-dir: {{if .Local}}data{{else}}{{.Node.DataDir}}{{end}}
customer-addr: {{printf "%q" .Node.Customer.Listen}}
partner-addr: {{printf "%q" .Node.Partner.Listen}}
operator-addr: {{printf "%q" .Node.Operator.Listen}}
peer-addr: {{printf "%q" .Node.Peer.Listen}}
peer-advertise: {{printf "%q" .Node.Peer.String}}

# All that follows is the same on every node.
bank-name: {{printf "%q" .BankName}}
customer-url: {{printf "%q" .URL.String}}
{{- with .Given "message-"}}{{.}}{{else}}
# Without a gateway for text messages, customers need an authenticator or a passkey.
# message-gateway: https://sms.bank.example/v1/messages
{{- end}}
# The risk engine is asked before payments, debits, consents and new passkeys. See docs/risk.md.
# risk-url: https://risk.bank.example/v1/data/netbank/risk

# The journal is copied here twice a second. All coordinators must share this storage, and it must outlive their disks.
{{- if not .InS3}}
# For a directory that is not below /mnt, or for S3, see docs/backup.md#the-archive.
{{- end}}
archive: {{printf "%q" .ArchiveDir}}{{.Given "archive-"}}
# If its partner allows it, a confirmed payment waits this long at most for the core, and its customer leaves. See docs/backlog.md.
book-later: 4h

# HAProxy's addresses. Connections from them must tell the client's address.
{{if .Balancers}}proxy-from:
{{- range .ProxyFrom}}
  - {{printf "%q" .}}
{{- end}}
{{- else}}# proxy-from: [10.0.0.10]{{end}}

{{if .Simulated}}# A simulated core, which moves no real money. A journal that has used it must not be used with a real core.
core-addr: {{printf "%q" .Core.String}}
core-pin: core.pem
{{- else}}# The core banking system.
{{- end}}{{.Given "core-"}}
# Each cluster on the same core needs its own range, 0 to 9. It can be raised, but never lowered.
{{if not .ReferenceRange}}# {{end}}reference-range: {{.ReferenceRange}}

{{if and .Local (not .Standbys) -}}
# To scale out, the leader starts workers on this machine. `netbank-lab up` sends customers to them.
scale: local
scale-dir: ../../run/workers
scale-port: {{.WorkerPort}}
{{- else -}}
# To scale out, the leader calls on standby workers, which prove the key in kek. `netbank init --standby` adds some.
scale: standby
join-by-key: true
{{- end}}

# The first nodes, which find each other and know each other by the key in kek. Ignored once there is a journal.
bootstrap-expect: {{len .Nodes}}
join:
{{- range .Nodes}}
  - {{printf "%q" .Peer.String}}
{{- end}}

kek-file: kek
{{- if .TLS}}
customer-cert: operator.pem
customer-key: operator-key.pem
{{- end}}
partner-cert: partner.pem
partner-key: partner-key.pem
partner-ca: partners-ca.pem
operator-cert: operator.pem
operator-key: operator-key.pem
operator-ca: operators-ca.pem
operator-token-file: operator.token
