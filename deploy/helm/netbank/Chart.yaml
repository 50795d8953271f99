apiVersion: v2
name: netbank
description: A bank's net-banking front end, with login and confirmation in front of its core
type: application
version: 0.8.0
appVersion: 0.8.0
# minDomains and preconditions on evictions need it.
kubeVersion: ">=1.30.0-0"
