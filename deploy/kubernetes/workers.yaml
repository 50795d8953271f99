# Workers, which serve customers and partners and have no journal. Operators set their number with `netbank scale`, and the leader changes the
# scale of this Deployment. Do not add a HorizontalPodAutoscaler.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: netbank-workers
spec:
  maxUnavailable: 25%
  selector:
    matchLabels: {app.kubernetes.io/name: netbank, app.kubernetes.io/component: worker}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: netbank-worker
  labels: {app.kubernetes.io/name: netbank, app.kubernetes.io/component: worker}
spec:
  # There is no number of replicas here, because every `kubectl apply` would set it back, in the middle of a sale.
  strategy: {type: RollingUpdate, rollingUpdate: {maxSurge: 25%, maxUnavailable: 0}}
  selector:
    matchLabels: {app.kubernetes.io/name: netbank, app.kubernetes.io/component: worker}
  template:
    metadata:
      labels: {app.kubernetes.io/name: netbank, app.kubernetes.io/component: worker}
    spec:
      serviceAccountName: netbank-worker
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 120
      securityContext: {runAsNonRoot: true, runAsUser: 65532, runAsGroup: 65532, fsGroup: 65532, seccompProfile: {type: RuntimeDefault}}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app.kubernetes.io/name: netbank, app.kubernetes.io/component: worker}
      containers:
        - name: netbank
          image: netbank:latest
          args:
            - serve
            # Without a data directory a worker's identity ends with its pod, and the leader removes it from the cluster.
            - --role=worker
            - --join-token-file=/join/token
            - --kek-file=/kek/kek
            - --operator-token-file=/run/netbank/operator.token
            # For Prometheus; networkpolicy.yaml keeps others away.
            - --metrics-addr=0.0.0.0:9091
            - --customer-addr=0.0.0.0:8080
            - --bank-name=Example Bank
            - --customer-url=https://pay.bank.example
            # Without a gateway that sends codes to customers' phones, leave this out.
            - --message-gateway=https://sms.bank.example/v1/messages
            # The ingress, which sends customers' addresses with X-Forwarded-For or the PROXY protocol.
            - --proxy-from=10.0.0.10
            - --partner-addr=0.0.0.0:8443
            - --partner-cert=/partner/tls.crt
            - --partner-key=/partner/tls.key
            - --partner-ca=/partner/ca.crt
            - --core-addr=core.bank.example:8583
            - --core-pin=/core/core.pem
            - --drain-notice=10s
          env:
            # The time zone of the times that customers see; the same as on the coordinators.
            - {name: TZ, value: Asia/Shanghai}
            - {name: NETBANK_OPERATOR_TOKEN_FILE, value: /run/netbank/operator.token}
          ports:
            - {name: customers, containerPort: 8080}
            - {name: partners, containerPort: 8443}
            - {name: metrics, containerPort: 9091}
          readinessProbe:
            exec: {command: [/netbank, status]}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 1
          securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
          resources: {requests: {cpu: "1", memory: 512Mi}, limits: {memory: 2Gi}}
          volumeMounts:
            - {name: run, mountPath: /run/netbank}
            - {name: kek, mountPath: /kek, readOnly: true}
            - {name: join, mountPath: /join, readOnly: true}
            - {name: partner, mountPath: /partner, readOnly: true}
            - {name: core, mountPath: /core, readOnly: true}
      volumes:
        - {name: run, emptyDir: {medium: Memory, sizeLimit: 1Mi}}
        # netbank refuses secrets that others than root and its group can read.
        - {name: kek, secret: {secretName: netbank-kek, defaultMode: 0440}}
        - {name: join, secret: {secretName: netbank-worker-token, defaultMode: 0440}}
        - {name: partner, secret: {secretName: netbank-partner-tls}}
        - {name: core, secret: {secretName: netbank-core}}
