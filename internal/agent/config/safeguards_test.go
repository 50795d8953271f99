package config

import "testing"

func TestSafeguardsOff_AJSONCoreHasNone(t *testing.T) {
	var c Config
	c.CoreURL = "https://core.example"
	if notes := c.SafeguardsOff(); notes != nil {
		t.Error(notes)
	}
}
