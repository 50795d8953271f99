// Package install tests what a newcomer does: install from a clone or from the .deb, run `netbank init`, and pay. It
// builds from a copy of the working tree, so that needs to be neither committed nor a git checkout.
//
// The tests TestManual_… take the commands of the README and the manual from the pages, run them, and compare the
// output. Each machine of the manual is a network namespace, and testdata/machines stands in for ssh, sudo and systemd.
//
// TestSystemd does the same on Debian machines with the real ones, which testdata/systemd boots.
package install
