package setup

import (
	"os"
	"path"
	"path/filepath"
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

// copyNode writes the folder of a node as a copy of another, with its own settings, unit and certificates.
func (w *writer) copyNode(model service, n node, config, dropIn string) {
	from := model.Folder
	dropIn = strings.NewReplacer("--config "+model.Home, "--config "+n.Home, "--data-dir "+model.DataDir, "--data-dir "+n.DataDir).Replace(dropIn)
	contents := map[string][]byte{NodeFile: []byte(config)}
	for name, names := range map[string][]string{"operator": {n.Host, sharedName}, "partner": {n.Host}} {
		if w.operators.Signed([]byte(w.read(path.Join(from, name+".pem")))) {
			pair := w.issue(w.operators, "netbank "+name+" port", w.plan.names(names...)...)
			contents[name+".pem"], contents[name+"-key.pem"] = pair.Cert, pair.Key
		} else {
			w.note("%s.pem is not from the authority in ca, so it was copied. Replace it if it does not fit %s.", name, n.Host)
		}
	}
	omitted := []string{installFile, joinTokenFile}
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
	w.writeUnit(n.service, dropIn)
	w.installScript(n.service)
}
