package setup

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"netbank/deploy/systemd"
	"netbank/internal/cli"
)

// The unit in a folder has two parts: a copy of the package's, and from dropInMarker on, what init adds. install.sh cuts it there.
const (
	dropInMarker = "# What netbank init adds."
	// unitHeading has the checksum of the first part, by which install.sh notices a change that would be lost.
	unitHeading = "# Make your changes at the end. The first part (checksum %.8x) is installed only where the package has no unit of this name.\n"
)

var (
	// packagedCommand is what the drop-in replaces, with its comments.
	packagedCommand = regexp.MustCompile(`(?m)^(#.*\n)*(Description|Environment|EnvironmentFile|ExecStart)=.*\n`)
	writablePaths   = regexp.MustCompile(`(?m)^(#.*\n)*ReadWritePaths=.*\n`)

	systemDir = regexp.MustCompile(`^/(bin|boot|dev|efi|etc|home|lib\w*|opt|proc|root|run|sbin|sys|tmp|usr|var)$`)
	// mountDirs hold mount points, and are seldom one themselves.
	mountDirs = []string{"/mnt", "/media", "/srv"}
)

// writableFor returns the directory that a unit makes writable for an archive. systemd opens it before each start, and would wait
// for a hanging mount, so it is as far above the archive as is safe.
func writableFor(archive string) string {
	top, _, _ := strings.Cut(archive[1:], "/")
	if systemDir.MatchString("/" + top) {
		return path.Clean(archive)
	}
	return "/" + top
}

// mountWarning returns what to do if the archive's mount could hold up a start; empty: it cannot.
func mountWarning(archive string) string {
	if !path.IsAbs(archive) {
		return ""
	}
	dir := writableFor(archive)
	if slices.Contains(mountDirs, dir) && dir != path.Clean(archive) {
		return ""
	}
	return fmt.Sprintf("systemd opens %s before each start. If that is on the archive's storage, no coordinator can start while the storage hangs: "+
		"mount it below /mnt instead.", dir)
}

// MountWarning is mountWarning for a new bank.
func (p *plan) MountWarning() string { return mountWarning(p.Archive) }

// programDir returns where this program is. install.sh finds the one of each machine.
func programDir() string {
	self, err := os.Executable()
	if err != nil || cli.Quoted(self) != self {
		return "/usr/local/bin"
	}
	return filepath.Dir(self)
}

// dropIn returns what init adds to the package's unit. It has a command of its own, because the flags of the package's would win over netbank.yaml.
func (p *plan) dropIn(description, command string) string {
	text := "[Unit]\nDescription=" + description + "\n[Service]\n"
	if p.TimeZone != "" {
		text += "Environment=TZ=" + p.TimeZone + "\n"
	}
	if path.IsAbs(p.Archive) {
		text += "ReadWritePaths=-" + writableFor(p.Archive) + "\n"
	}
	return text + "ExecStart=\nExecStart=" + command + "\n"
}

// writeUnit writes the unit of a folder.
func (w *writer) writeUnit(s service, dropIn string) {
	packaged := systemd.Coordinator
	if !s.Coordinator() {
		packaged = systemd.Worker
		dropIn = writablePaths.ReplaceAllString(dropIn, "")
	}
	_, body, _ := strings.Cut(packagedCommand.ReplaceAllString(packaged, ""), "[Unit]\n")
	first := "[Unit]\n" + body + "\n"
	heading := fmt.Sprintf(unitHeading, sha256.Sum256([]byte(first)))
	w.write(path.Join(s.Folder, s.Unit), public, []byte(heading+first+dropInMarker+"\n"+dropIn))
}

var (
	configFlag = regexp.MustCompile(`--config[ =](\S+)/` + NodeFile)
	dataDir    = regexp.MustCompile(`(?m)(?:^ExecStart=.* --data-dir[ =]|^data-dir:) *["']?([^"'\s]+)`)
)

// readDropIn returns the last part of a unit in the folder.
func (w *writer) readDropIn(unit string) string {
	_, dropIn, found := strings.Cut(w.readText(unit), dropInMarker+"\n")
	if !found {
		w.fail(fmt.Errorf("%s lacks the line %q; put it back, or if the folder is from 0.4.0 or earlier, first run `netbank init --upgrade` of 0.7.0",
			unit, dropInMarker))
	}
	return dropIn
}

// readUnit returns the drop-in of the unit in a node's folder, and completes s from it.
func (w *writer) readUnit(s *service) (dropIn string) {
	settings := w.settings(s.Folder)
	for _, name := range w.list(s.Folder) {
		if strings.HasSuffix(name, ".service") {
			s.Unit = name
			dropIn = w.readDropIn(path.Join(s.Folder, name))
		}
	}
	home := configFlag.FindStringSubmatch(dropIn)
	data := dataDir.FindStringSubmatch(dropIn + "data-dir: " + settings["data-dir"])
	if home == nil || data == nil {
		w.fail(fmt.Errorf("%s lacks a unit with --config, or data-dir; restore them as `netbank init` wrote them", s.Folder))
		return ""
	}
	s.Program = "netbank"
	s.Home = home[1]
	s.DataDir = data[1]
	s.Worker = settings["role"] == "worker"
	s.Joins = settings["join-token-file"] == joinTokenFile && settings["bootstrap-expect"] == ""
	return dropIn
}
