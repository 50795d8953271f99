// Package prometheus embeds the files from which `netbank init` makes a bank's configuration of Prometheus.
package prometheus

import _ "embed"

// Config is prometheus.yml.
//
//go:embed prometheus.yml
var Config string

// Alerts is alerts.yaml.
//
//go:embed alerts.yaml
var Alerts []byte
