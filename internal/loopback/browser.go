package loopback

import (
	"errors"
	"os"
	"os/exec"
	"syscall"
)

// OpenBrowser has the desktop's browser open the link. Every user can read the arguments of a process, so the browser gets
// the name of a private file that leads there. The caller removes that file, if it has a name.
func (g *Guard) OpenBrowser() (file string, _ error) {
	page, err := os.CreateTemp("", "netbank-console-*.html")
	if err != nil {
		return "", err
	}
	_, err = page.WriteString(pageLeadingTo(g.Link()))
	if err = errors.Join(err, page.Close()); err != nil {
		return page.Name(), err
	}
	opener := exec.Command("xdg-open", page.Name())
	opener.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // Ctrl-C must not end the browser
	if err = opener.Start(); err == nil {
		go func() { _ = opener.Wait() }()
	}
	return page.Name(), err
}
