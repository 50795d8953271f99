package agent

import (
	"slices"

	"github.com/alecthomas/kong"

	"netbank/cluster/gate"
)

// AfterApply is called by kong, whose path has the flags of the command line and of the configuration file.
func (c *Config) AfterApply(ctx *kong.Context) error {
	c.CoreSeatsDefault = !slices.ContainsFunc(ctx.Path, func(p *kong.Path) bool { return p.Flag != nil && p.Flag.Name == "core-seats" })
	return nil
}

// autoCeiling reports whether the ceilings follow from the stated capacity.
func (c *Config) autoCeiling() bool {
	return c.CoreSeatsAuto && c.CoreSeatsDefault && !c.CoreFixed && !c.Lab.AdmissionOff
}

// callsMax returns the most calls that the connector may come to carry without a restart. It uses only what it needs.
func (c *Config) callsMax() int {
	if c.CoreSeatsAuto || c.Lab.AdmissionOff {
		return gate.CeilingMax
	}
	return max(c.CoreSeats, c.CoreReserve, c.CoreEmergency, 1)
}
