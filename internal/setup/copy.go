package setup

import (
	"fmt"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"netbank/internal/cli"
)

// read returns a file of the bank as it is.
func (w *writer) read(name string) string {
	text, err := os.ReadFile(filepath.Join(w.plan.Dir, name))
	w.fail(err)
	return string(text)
}

func (w *writer) readText(name string) string {
	text, err := readText(filepath.Join(w.plan.Dir, name))
	w.fail(err)
	return text
}

func (w *writer) settings(folder string) map[string]string {
	all, err := Node{Folder: folder}.Settings(w.plan.Dir)
	w.fail(err)
	return all
}

// list returns the names of the files in a folder of the bank.
func (w *writer) list(folder string) (names []string) {
	entries, err := os.ReadDir(filepath.Join(w.plan.Dir, folder))
	w.fail(err)
	for _, e := range entries {
		if !e.IsDir() {
			names = append(names, e.Name())
		}
	}
	return names
}

var (
	configFlag = regexp.MustCompile(`--config (\S+)/` + NodeFile)
	dataDir    = regexp.MustCompile(`(?m)(?:--data-dir|^data-dir:) +["']?([^"'\s]+)`)
)

// readUnit returns the unit in a node's folder, and completes s from it.
func (w *writer) readUnit(s *service) (unit string) {
	for _, name := range w.list(s.Folder) {
		if strings.HasSuffix(name, ".service") {
			s.Unit, unit = name, w.readText(path.Join(s.Folder, name))
		}
	}
	home, data := configFlag.FindStringSubmatch(unit), dataDir.FindStringSubmatch(unit+w.readText(path.Join(s.Folder, NodeFile)))
	if home == nil || data == nil {
		w.fail(fmt.Errorf("%s lacks a unit with --config, or data-dir; restore them as `netbank init` wrote them", s.Folder))
		return ""
	}
	s.Program, s.Home, s.DataDir = "netbank", home[1], data[1]
	return unit
}

// copyNode writes the folder of a node as a copy of another, with its own settings, unit and certificates.
func (w *writer) copyNode(model service, n node, config, unit string) {
	from := model.Folder
	unit = strings.NewReplacer("--config "+model.Home, "--config "+n.Home, "--data-dir "+model.DataDir, "--data-dir "+n.DataDir).Replace(unit)
	contents := map[string][]byte{NodeFile: []byte(config)}
	for name, names := range map[string][]string{"operator": {n.Host, sharedName}, "partner": {n.Host}} {
		if w.operators.Signed([]byte(w.read(path.Join(from, name+".pem")))) {
			pair := w.issue(w.operators, "netbank "+name+" port", w.plan.names(names...)...)
			contents[name+".pem"], contents[name+"-key.pem"] = pair.Cert, pair.Key
		} else {
			w.note("%s.pem is not from the authority in ca, so it was copied. Replace it if it does not fit %s.", name, n.Host)
		}
	}
	omitted := []string{"install.sh", joinTokenFile}
	if n.Worker {
		omitted = append(omitted, path.Base(w.settings(from)["archive-credentials"]))
	}
	files := slices.DeleteFunc(w.list(from), func(name string) bool {
		return strings.HasSuffix(name, ".service") || slices.Contains(omitted, name) || cli.Quoted(name) != name
	})
	for _, name := range files {
		if contents[name] == nil {
			contents[name] = []byte(w.read(path.Join(from, name)))
		}
		w.write(path.Join(n.Folder, name), secret, contents[name])
	}
	if n.Joins {
		files = append(files, joinTokenFile)
	}
	w.write(path.Join(n.Folder, n.Unit), public, []byte(unit))
	w.installScript(n.service, files)
}
