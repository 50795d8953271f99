// Package systemd embeds the unit from which `netbank init` makes those of a bank.
package systemd

import _ "embed"

// Coordinator is netbank-coordinator.service.
//
//go:embed netbank-coordinator.service
var Coordinator string
