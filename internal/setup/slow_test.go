//go:build slow

package setup

import "testing"

func TestDeploy_NeverTakesDownASecondCoordinator(t *testing.T) {
	m := newMachines(t)
	m.deploy("", "")
	m.set("good", "a", "b")
	m.set("typo", "c")
	m.deploy("", "no machine was changed")
	m.set("deaf", "a", "b", "c")
	m.deploy("-a +a", "a: the node is not ready")
	m.deploy("", "a is not ready, so b was not restarted", "nodes/b/")
	m.set("good", "a", "c")
	m.set("crashes", "b")
	m.deploy("-a +a -b", "b: netbank-coordinator.service has not started")
	m.set("better", "a", "b", "c")
	m.deploy("+b -a +a -c +c", "")
	m.set("best", "a")
	m.put("no-spare", "")
	m.deploy("", "no node to spare", "nodes/a")
	m.set("jornal", "a")
	m.deploy("", "would start without its data", "nodes/a")
	m.put("refused", "")
	m.deploy("", "does not accept the files", "nodes/b")
	m.deploy("", "choose from nodes/a nodes/b nodes/c", "nodes/d")
}

func TestDeploy_KeepsWhatWasChangedOnAMachine(t *testing.T) {
	m := newMachines(t)
	const home = "a/etc/netbank/"
	m.put(home+"partner.pem", "renewed")
	m.put(home+"kek", "rotated")
	m.save("nodes/a/our logo.svg", "logo")
	m.deploy("-a +a", "", "nodes/a")
	m.holds(home+"partner.pem", "renewed")
	m.holds(home+"kek", "rotated")
	m.holds(home+"our logo.svg", "logo")
	m.save("nodes/a/partner.pem", "another")
	m.deploy("", "partner.pem exists and differs", "nodes/a")
	m.set("in both", "b")
	m.put("b/etc/netbank/"+NodeFile, string(m.files["nodes/b/"+NodeFile])+"# in both\n")
	m.deploy("-b +b", "", "nodes/b")
	m.save("nodes/b/kek", "another bank's")
	m.deploy("", "kek exists and differs", "nodes/b")

	// Earlier releases have left no record, but the folder knows its earlier files.
	m.save("nodes/a/partner.pem", string(m.files["nodes/a/partner.pem"]))
	m.remove("c/etc/netbank/.installed")
	m.run("--renew")
	m.deploy("-c +c", "", "nodes/c")
	m.holds("c/etc/netbank/partner.pem", string(m.files["nodes/c/partner.pem"]))
}
