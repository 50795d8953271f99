# The settings of coordinators and workers; `netbank serve --help-all` lists them all.
# The customers' host name, the time zone and the archive are in kustomization.yaml.
bank-name: Example Bank
core-addr: core.bank.example:8583
core-pin: /core/core.pem
# Payments a second that the core can do. The waiting room and the ceiling on seats (calls to the core at a time) follow from it.
# It is stored once; later, use `netbank policy set --core-capacity`.
# core-capacity: 800
# Lets a confirmed payment wait for the core, so that its customer need not.
# book-later: 4h
# Without a gateway that sends codes to customers' phones, remove both lines.
message-gateway: https://sms.bank.example/v1/messages
message-gateway-token-file: /gateway/token
# The addresses or the network of the Ingress controller, which sends customers' addresses with X-Forwarded-For or the PROXY protocol.
proxy-from: [10.0.0.10]

# The rest matches the manifests.
kek-file: /kek/kek
operator-token-file: /run/netbank/operator.token
customer-addr: 0.0.0.0:8080
partner-addr: 0.0.0.0:8443
partner-cert: /partner/tls.crt
partner-key: /partner/tls.key
partner-ca: /partner/ca.crt
# For Prometheus; networkpolicy.yaml keeps others away.
metrics-addr: 0.0.0.0:9091
# The readiness probe must fail three times, and Kubernetes must then tell every machine's proxy.
drain-notice: 10s
# A worker joins by proving that it has the key-encryption key, so there is no token to renew.
join-by-key: true
join:
  - netbank-coordinator-0.netbank-coordinators:7000
  - netbank-coordinator-1.netbank-coordinators:7000
  - netbank-coordinator-2.netbank-coordinators:7000
