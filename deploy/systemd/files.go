// Package systemd embeds the units from which `netbank init` makes those of a bank.
package systemd

import _ "embed"

// Coordinator is netbank-coordinator.service.
//
//go:embed netbank-coordinator.service
var Coordinator string

// Worker is netbank-worker.service.
//
//go:embed netbank-worker.service
var Worker string
