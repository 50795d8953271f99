package setup

import (
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"netbank/internal/cli"
)

const installFile = "install.sh"

// minorRelease returns this program's name and version without the patch number, such as "netbank 0.8".
func minorRelease() string {
	return strings.Join(strings.Split(cli.Version(), ".")[:2], ".")
}

// installScript writes the script that installs a folder on its machine.
func (w *writer) installScript(s service) {
	w.write(path.Join(s.Folder, installFile), script, w.render(installFile, struct {
		service
		Marker, Release string
	}{s, dropInMarker, minorRelease()}))
}

// deployScript writes the script that installs all folders.
func (w *writer) deployScript(bank Bank) {
	w.write("deploy.sh", script, w.render("deploy.sh", struct {
		*plan
		OperatorEnv []string
		ProgramDir  string
	}{w.plan, bank.OperatorEnv("."), programDir()}))
}

// updateScripts writes all scripts that the change has not, because today's deploy.sh cannot run those of an earlier release.
func (c *hostChange) updateScripts() {
	p := c.plan
	written := func(folder string) bool {
		return slices.Contains(c.created, filepath.Join(c.dir, folder, installFile))
	}
	for _, n := range slices.Concat(p.Nodes, p.Standbys) {
		if !written(n.Folder) {
			c.readUnit(&n.service)
			c.installScript(n.service)
		}
	}
	if p.Simulated != nil {
		c.installScript(*p.Simulated)
	}
	if _, err := os.Stat(filepath.Join(p.Dir, "renew.sh")); err == nil || p.Renew {
		c.renewScript()
	}
	if p.Local {
		return
	}
	c.write(path.Join(HAProxyFolder, installFile), script, c.render("haproxy.sh", p))
	c.deployScript(*c.bank)
}

// upgradeUnits gives every node's folder today's unit, and keeps what init and the operators have added to it.
func (c *hostChange) upgradeUnits() {
	for _, n := range slices.Concat(c.plan.Nodes, c.plan.Standbys) {
		dropIn := c.readUnit(&n.service)
		c.writeUnit(n.service, dropIn)
	}
	if warning := mountWarning(c.settings(c.plan.Nodes[0].Folder)["archive"]); warning != "" {
		c.note("%s", warning)
	}
}
