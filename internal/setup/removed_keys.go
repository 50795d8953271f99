package setup

import (
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"netbank/core-adapter/yamlfile"
	"netbank/internal/configfile"
)

// fixedSeats has the ceiling of a node that derived none.
const fixedSeats = `
# The ceiling on calls to the core at a time. Without this key, it follows from the stated capacity. See docs/sale.md.
core-seats: 64
`

// commentedSetting is a comment that explains nothing below it: a key, or an item of its list, that is turned off.
var commentedSetting = regexp.MustCompile(`^#\s*([a-z][a-z0-9-]*:\s|- )`)

// dropRemovedKeys takes configfile.RemovedKeys out of every node's settings.
func (c *hostChange) dropRemovedKeys() {
	for _, n := range slices.Concat(c.plan.Nodes, c.plan.Standbys) {
		c.dropRemovedKeysOf(n.Folder)
	}
}

func (c *hostChange) dropRemovedKeysOf(folder string) {
	name := path.Join(folder, NodeFile)
	has := c.settings(folder)
	var found, off []string
	for _, key := range configfile.RemovedKeys() {
		value, present := has[key]
		if present {
			found = append(found, key)
		}
		if !slices.Contains([]string{"true", "yes", "on", "1"}, strings.ToLower(value)) {
			off = append(off, key)
		}
		delete(has, key)
	}
	if len(found) == 0 { // also in a file of this release, where an absent key does not mean off
		return
	}
	config := withoutLines(c.readText(name), found)
	if left, err := parseSettings(name, config); err != nil || !maps.Equal(left, has) {
		c.fail(fmt.Errorf("%s must lose %s; write each on one line of its own, or remove them yourself", name, strings.Join(found, ", ")))
	}
	c.note("Removed %s from %s.", strings.Join(found, ", "), name)
	if i := slices.Index(off, "core-seats-auto"); i >= 0 {
		off = slices.Delete(off, i, i+1)
		if has["core-seats"] == "" {
			config += fixedSeats
			c.note("Added core-seats: 64 to %s, which keeps its ceiling on seats.", name)
		}
	}
	if len(off) > 0 {
		c.note("%s did not have %s on, but this version always does. Read docs/upgrade.md before you deploy it.", name, strings.Join(off, ", "))
	}
	c.write(name, secret, []byte(config))
}

// withoutLines returns the text of a netbank.yaml without the lines of some keys, and without the comments that explain them.
func withoutLines(config string, keys []string) string {
	entries, _ := yamlfile.Parse([]byte(config))
	lines := strings.SplitAfter(config, "\n")
	for _, e := range entries {
		if !slices.Contains(keys, e.Key) {
			continue
		}
		first := e.Line - 1
		for first > 0 && strings.HasPrefix(lines[first-1], "#") && !commentedSetting.MatchString(lines[first-1]) {
			first--
		}
		clear(lines[first:e.Line])
	}
	return strings.Join(lines, "")
}
