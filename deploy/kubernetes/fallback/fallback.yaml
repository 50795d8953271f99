# The fallback may see whether a node is ready, and change its own pods, which it does to give them the label that the Services select.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: netbank-fallback
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: netbank-fallback
rules:
  - apiGroups: [discovery.k8s.io]
    resources: [endpointslices]
    verbs: [list]
  - apiGroups: [""]
    resources: [pods]
    resourceNames: [netbank-fallback-0, netbank-fallback-1]
    verbs: [patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: netbank-fallback
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: netbank-fallback}
subjects:
  - {kind: ServiceAccount, name: netbank-fallback}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: netbank-fallback
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/component: fallback}
---
# Unlike those of a Deployment, its pods have names that the role can list.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: netbank-fallback
spec:
  replicas: 2
  serviceName: netbank-fallback
  podManagementPolicy: Parallel
  selector:
    matchLabels: {app.kubernetes.io/component: fallback}
  template:
    metadata:
      labels: {app.kubernetes.io/component: fallback}
    spec:
      serviceAccountName: netbank-fallback
      securityContext: {runAsNonRoot: true, runAsUser: 65532, runAsGroup: 65532, fsGroup: 65532, fsGroupChangePolicy: OnRootMismatch, seccompProfile: {type: RuntimeDefault}}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app.kubernetes.io/component: fallback}
      containers:
        - name: fallback
          image: netbank
          args: [kubernetes, fallback, --pod=$(POD_NAME), --partner-cert=/partner/tls.crt, --partner-key=/partner/tls.key]
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
          ports:
            - {name: customers, containerPort: 8080}
            - {name: partners, containerPort: 8443}
          readinessProbe:
            httpGet: {path: /readyz, port: customers}
            periodSeconds: 2
            timeoutSeconds: 2
          securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
          resources: {requests: {cpu: 100m, memory: 64Mi}, limits: {memory: 1Gi}}
          volumeMounts:
            - {name: partner, mountPath: /partner, readOnly: true}
      volumes:
        - {name: partner, secret: {secretName: netbank-partner-tls, defaultMode: 0440, optional: true}}
