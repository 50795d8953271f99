package setup

import (
	"embed"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"text/template"

	"netbank/internal/cli"
	"netbank/internal/pki"
)

// Permissions. Every folder is its owner's alone.
const (
	public fs.FileMode = 0o644
	secret fs.FileMode = 0o600
	script fs.FileMode = 0o700
)

//go:embed templates
var templates embed.FS

// folder writes new files. After the first error it does nothing, and err has that error.
type folder struct {
	dir     string
	created []string // files and folders, in this order
	err     error
}

// openFolder refuses a folder that has anything in it: its keys may be those of a running bank.
func openFolder(dir string) (*folder, error) {
	entries, err := os.ReadDir(dir)
	switch {
	case len(entries) > 0:
		return nil, fmt.Errorf("%s is not empty, and nothing was changed; choose another folder with --dir, or change that bank with --standby, --add or --replace", dir)
	case err != nil && !errors.Is(err, fs.ErrNotExist):
		return nil, fmt.Errorf("%w; choose another folder with --dir", err)
	}
	return &folder{dir: dir}, nil
}

func (f *folder) mkdir(dir string) {
	if _, err := os.Stat(dir); f.err != nil || err == nil {
		return
	}
	if f.mkdir(filepath.Dir(dir)); f.err != nil {
		return
	}
	if f.err = os.Mkdir(dir, 0o700); f.err == nil {
		f.created = append(f.created, dir)
	}
}

// generate lets create make a file, and returns what it has written.
func (f *folder) generate(name string, create func(path string) error) (text []byte) {
	path := filepath.Join(f.dir, name)
	if f.mkdir(filepath.Dir(path)); f.err != nil {
		return nil
	}
	if f.err = create(path); !errors.Is(f.err, fs.ErrExist) {
		f.created = append(f.created, path)
	}
	if f.err == nil {
		text, f.err = os.ReadFile(path)
	}
	return text
}

func (f *folder) write(name string, mode fs.FileMode, text []byte) {
	f.generate(name, func(path string) error {
		file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
		if err != nil {
			return err
		}
		_, err = file.Write(text)
		return errors.Join(err, file.Close())
	})
}

// writePair writes NAME.pem and NAME-key.pem.
func (f *folder) writePair(name string, pair pki.Pair) {
	f.write(name+".pem", public, pair.Cert)
	f.write(name+"-key.pem", secret, pair.Key)
}

// writeJSON writes a value as one line.
func (f *folder) writeJSON(name string, mode fs.FileMode, value any) {
	text, err := json.Marshal(value)
	f.fail(err)
	f.write(name, mode, append(text, '\n'))
}

func (f *folder) fail(err error) {
	if f.err == nil {
		f.err = err
	}
}

// render fills in one of the templates.
func (f *folder) render(name string, values any) []byte {
	var text strings.Builder
	steps := 0
	funcs := template.FuncMap{"sh": cli.Quoted, "program": cli.Program, "step": func() int { steps++; return steps }}
	t, err := template.New(name).Funcs(funcs).ParseFS(templates, "templates/"+name, "templates/shared.txt", "templates/functions.sh")
	if err == nil {
		err = t.Execute(&text, values)
	}
	f.fail(err)
	return []byte(text.String())
}

// undo removes what was created.
func (f *folder) undo() {
	for i := len(f.created) - 1; i >= 0; i-- {
		os.Remove(f.created[i])
	}
}
