// Package kubernetes has the two commands that the chart and the kustomization run beside the nodes. Rollout replaces the coordinators' pods,
// and Fallback answers while no node is ready. Neither has the bank's key, or talks to its operator port.
package kubernetes
