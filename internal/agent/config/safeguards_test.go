package config

import "testing"

func TestSafeguardsOff_AWorkerOfAJSONCoreHasNone(t *testing.T) {
	var c Config
	c.Role = "worker"
	c.CoreURL = "https://core.example"
	if notes := c.SafeguardsOff(); notes != nil {
		t.Error(notes)
	}
}
