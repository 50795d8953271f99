package setup

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
)

// removal is the standby worker of --remove.
type removal struct {
	node
	Secrets []string // files on its machine
}

// secretSetting matches the settings that name a file with a secret.
var secretSetting = regexp.MustCompile(`^(\w+-key|archive-credentials|.*(kek|key|token|secret|credentials)-file)$`)

// chooseRemoved finds the standby by its machine, or by its folder's name, which on loopback has a number.
func (c *hostChange) chooseRemoved() error {
	p := c.plan
	host, _ := parseHost("--remove", p.Remove) // a folder's name need not be a host's
	named := func(n node) bool { return n.Host == numeric(host) || path.Base(n.Folder) == p.Remove }
	var names []string
	var found []node
	for _, n := range p.Standbys {
		names = append(names, path.Base(n.Folder))
		if named(n) {
			found = append(found, n)
		}
	}
	switch {
	case len(found) == 1:
		c.Removed.node = found[0]
		return nil
	case len(found) == 0 && slices.ContainsFunc(p.Nodes, named):
		return fmt.Errorf("--remove names %s, which is a coordinator; only standby workers can be removed. Move a coordinator with --replace OLD=NEW", p.Remove)
	case len(names) == 0:
		return fmt.Errorf("--remove names %.80q, but the bank in %s has no standby workers; check --dir", p.Remove, p.Dir)
	}
	return fmt.Errorf("--remove names %.80q; name one of the bank's standby workers: %s", p.Remove, strings.Join(names, ", "))
}

// removeStandby takes the standby out of all files of the bank.
func (c *hostChange) removeStandby() {
	n := &c.Removed
	c.readUnit(&n.service)
	n.findSecrets(c.settings(n.Folder))
	c.Old = n.Folder
	c.plan.Standbys = slices.Delete(c.plan.Standbys, n.Number-1, n.Number)
	c.bank.Standbys = slices.Delete(c.bank.Standbys, n.Number-1, n.Number)

	server := `.*[ \t]standby-` + regexp.QuoteMeta(path.Base(n.Folder)) + `[ \t].*\n`
	c.deleteFrom(haproxyFile, server)
	c.deleteFrom(path.Join(HAProxyFolder, standbyState), server)
	// Its whole group if it is alone there, or else its place in a list.
	const places = `(?m)^ *- labels: .*\n *targets: \[%[1]s\]\n|^ *- %[1]s\n|%[1]s, *|(, *)?%[1]s`
	c.deleteFrom(prometheusFile, fmt.Sprintf(places, `['"]`+regexp.QuoteMeta(n.Operator.String())+`['"]`))
}

func (c *hostChange) deleteFrom(name, pattern string) {
	old := c.readText(name)
	text := regexp.MustCompile(pattern).ReplaceAllString(old, "")
	if text == old {
		c.note("%s does not name %s as init wrote it. If it is there, delete it yourself.", name, c.Removed.Host)
	}
	c.write(name, public, []byte(text))
}

func (r *removal) findSecrets(settings map[string]string) {
	onMachine := func(name string) string {
		if path.IsAbs(name) {
			return name
		}
		return path.Join(r.Home, name)
	}
	r.Secrets = []string{onMachine(NodeFile)} // a URL in it may have a password
	for key, file := range settings {
		if file != "" && secretSetting.MatchString(key) {
			r.Secrets = append(r.Secrets, onMachine(file))
		}
	}
	slices.Sort(r.Secrets)
	r.Secrets = slices.Compact(r.Secrets)
	if dir := settings["data-dir"]; strings.HasPrefix(dir, r.DataDir) { // readUnit ends it at a blank
		r.DataDir = onMachine(dir)
	}
}
