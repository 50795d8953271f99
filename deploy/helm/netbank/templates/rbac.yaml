# Coordinators may read and set the number of workers, see how many are ready and why others are not, and whether an autoscaler owns it. Nothing more.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: netbank-coordinator
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: netbank-worker
automountServiceAccountToken: false
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: netbank-scale
rules:
  - apiGroups: [apps]
    resources: [deployments/scale]
    resourceNames: [netbank-worker]
    verbs: [get, patch]
  - apiGroups: [apps]
    resources: [deployments]
    resourceNames: [netbank-worker]
    verbs: [get]
  - apiGroups: [""]
    resources: [pods]
    verbs: [list]
  - apiGroups: [autoscaling]
    resources: [horizontalpodautoscalers]
    verbs: [list]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: netbank-scale
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: netbank-scale}
subjects:
  - {kind: ServiceAccount, name: netbank-coordinator}
