package config

import (
	"slices"

	"github.com/alecthomas/kong"

	"netbank/cluster/gate"
	"netbank/cluster/journal"
	"netbank/internal/exit"
)

// AfterApply is called by kong, whose path has the flags of the command line and of the configuration file.
func (c *Config) AfterApply(ctx *kong.Context) error {
	c.CoreSeatsDefault = !slices.ContainsFunc(ctx.Path, func(p *kong.Path) bool { return p.Flag != nil && p.Flag.Name == "core-seats" })
	return nil
}

// AutoCeiling reports whether the ceilings follow from the stated capacity.
func (c *Config) AutoCeiling() bool {
	return c.CoreSeatsDefault && !c.CoreFixed && !c.Lab.AdmissionOff
}

// Gate returns the configuration of the gate for a number of seats.
func (c *Config) Gate(seats int) gate.Config {
	if c.CoreFixed || c.Lab.AdmissionOff {
		return gate.Config{Limit: seats, Ceiling: seats}
	}
	return gate.Config{Ceiling: seats, Seek: true}
}

// CheckCapacity refuses an invalid --core-capacity.
func (c *Config) CheckCapacity() error {
	if c.CoreCapacity < 0 || c.CoreCapacity > journal.CapacityMax {
		return exit.Usage("--core-capacity is %d; it must be 1 to %d, or 0 to have it measured", c.CoreCapacity, journal.CapacityMax)
	}
	return nil
}
