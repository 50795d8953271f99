# Three coordinators, which keep the journal, vote, and serve customers and partners. docs/reference/kubernetes.md says how to create the secrets.
apiVersion: v1
kind: Service
metadata:
  name: netbank-coordinators
  labels: {app.kubernetes.io/name: netbank, app.kubernetes.io/component: coordinator}
spec:
  clusterIP: None
  # The coordinators must find each other before any of them is ready.
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: netbank, app.kubernetes.io/component: coordinator}
  ports:
    - {name: peer, port: 7000, targetPort: peer}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: netbank-coordinators
spec:
  # Payments stop if only one coordinator is left.
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: netbank, app.kubernetes.io/component: coordinator}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: netbank-coordinator
  labels: {app.kubernetes.io/name: netbank, app.kubernetes.io/component: coordinator}
spec:
  serviceName: netbank-coordinators
  replicas: 3
  # The first coordinators wait for each other. Started one after the other, they would wait for ever.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {app.kubernetes.io/name: netbank, app.kubernetes.io/component: coordinator}
  template:
    metadata:
      labels: {app.kubernetes.io/name: netbank, app.kubernetes.io/component: coordinator}
    spec:
      serviceAccountName: netbank-coordinator
      # A node that is being stopped ends after --drain-notice, its queued payments (at most --confirm-wait) and at most 30 more seconds.
      terminationGracePeriodSeconds: 120
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        # Otherwise every start would first change the owner of every file of the journal.
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: DoNotSchedule
          labelSelector:
            matchLabels: {app.kubernetes.io/name: netbank, app.kubernetes.io/component: coordinator}
      containers:
        - name: netbank
          image: netbank:latest
          args:
            - serve
            - --data-dir=/data/journal
            - --kek-file=/kek/kek
            - --operator-token-file=/run/netbank/operator.token
            - --peer-addr=0.0.0.0:7000
            - --peer-advertise=$(POD_NAME).netbank-coordinators:7000
            - --bootstrap-expect=3
            - --join=netbank-coordinator-0.netbank-coordinators:7000,netbank-coordinator-1.netbank-coordinators:7000,netbank-coordinator-2.netbank-coordinators:7000
            # Only for a coordinator that has lost its disk: see docs/reference/kubernetes.md.
            - --join-token-file=/join/token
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
            # Agree these with the core's operators: calls at once on an ordinary day, with the reserve, and for some hours at most.
            - --core-seats=64
            - --core-seats-reserve=96
            - --core-seats-emergency=128
            - --core-pin=/core/core.pem
            # Kubernetes must tell every machine's proxy that the pod is not ready, which takes longer than a balancer's own check.
            - --drain-notice=10s
            - --scale=kubernetes
            - --scale-kubernetes=deployments/netbank-worker
          env:
            # The time zone of the times that customers see, and of those in messages to the core.
            - {name: TZ, value: Asia/Shanghai}
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            # For the commands that run inside the pod: the readiness probe, and those of operators.
            - {name: NETBANK_OPERATOR_TOKEN_FILE, value: /run/netbank/operator.token}
          ports:
            - {name: customers, containerPort: 8080}
            - {name: partners, containerPort: 8443}
            - {name: metrics, containerPort: 9091}
            - {name: peer, containerPort: 7000}
          # There is no liveness probe, because a node whose disk hangs stops by itself, and a slow node must not be killed. The operator port
          # listens on loopback, so the probe runs netbank inside the pod: exit code 0 means that the node is ready for customers.
          readinessProbe:
            exec: {command: [/netbank, status]}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 1
          securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
          resources: {requests: {cpu: "1", memory: 1Gi}, limits: {memory: 4Gi}}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: run, mountPath: /run/netbank}
            - {name: kek, mountPath: /kek, readOnly: true}
            - {name: join, mountPath: /join, readOnly: true}
            - {name: partner, mountPath: /partner, readOnly: true}
            - {name: core, mountPath: /core, readOnly: true}
      volumes:
        - {name: run, emptyDir: {medium: Memory, sizeLimit: 1Mi}}
        # netbank refuses a key that others than root and its group can read.
        - {name: kek, secret: {secretName: netbank-kek, defaultMode: 0440}}
        - {name: join, secret: {secretName: netbank-coordinator-token, defaultMode: 0440, optional: true}}
        - {name: partner, secret: {secretName: netbank-partner-tls}}
        - {name: core, secret: {secretName: netbank-core}}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOncePod]
        resources: {requests: {storage: 50Gi}}
