package cli

import (
	_ "embed"
	"runtime"
	"runtime/debug"
	"strings"

	"github.com/alecthomas/kong"
)

// release is the number of the changelog's first entry. It is in the source, so that it needs neither git nor a flag of
// the linker. `make dist` reads the same file.
//
//go:embed VERSION
var release string

// Version returns the release, the commit if the build has recorded one, and the Go version.
func Version() string { return versionOf("netbank") }

func versionOf(program string) string {
	parts := []string{program + " " + strings.TrimSpace(release)}
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, s := range info.Settings {
			switch {
			case s.Key == "vcs.revision":
				parts = append(parts, "commit "+s.Value[:min(12, len(s.Value))])
			case s.Key == "vcs.modified" && s.Value == "true":
				parts = append(parts, "modified")
			}
		}
	}
	return strings.Join(append(parts, runtime.Version()), ", ")
}

// VersionCommand is the command "version" of both programs.
type VersionCommand struct{}

// Run prints the version.
func (VersionCommand) Run(k *kong.Kong) error {
	_, err := k.Stdout.Write([]byte(versionOf(k.Model.Name) + "\n"))
	return err
}
