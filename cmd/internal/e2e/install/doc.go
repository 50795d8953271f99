// Package install tests what a newcomer does: install from a clone or from the .deb, run `netbank init`, and pay. It
// builds from a copy of the working tree, so that needs to be neither committed nor a git checkout.
package install
