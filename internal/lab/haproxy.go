package lab

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"time"

	"netbank/deploy/haproxy"
)

// A demo cluster behind a real HAProxy uses the configuration in deploy/haproxy, which banks get too.
const (
	haproxyName = "haproxy"
	// haproxyFrom is the address from which HAProxy sends connections with a PROXY protocol header.
	haproxyFrom = "127.0.0.0/8"
	// haproxyNotice is how long HAProxy has to notice that a node leaves: the default of --drain-notice, for which the
	// configuration is made.
	haproxyNotice = time.Second
	// socketPathMax is the longest path of HAProxy's socket. The kernel allows 107 bytes, and HAProxy first creates it,
	// and the one for polls, under longer names.
	socketPathMax = 88
)

func (d *Dev) behindHAProxy() bool { return d.Balancer == haproxyName }

// haproxyHost is the address of node number i, counted from 0. All nodes have the same ports, as on machines of their
// own.
func haproxyHost(i int) string { return fmt.Sprintf("127.0.1.%d", i+1) }

func (d *Dev) haproxySocket() string { return d.path("haproxy.sock") }

// FindServer finds a program that packages often install outside the PATH of ordinary users, such as haproxy or nginx.
func FindServer(name string) (string, error) {
	for _, place := range []string{name, filepath.Join("/usr/sbin", name)} {
		if path, err := exec.LookPath(place); err == nil {
			return path, nil
		}
	}
	return "", fmt.Errorf("%s is not installed; install it (Debian: apt-get install %[1]s)", name)
}

func haproxyProgram() (string, error) {
	path, err := FindServer(haproxyName)
	if err != nil {
		return "", fmt.Errorf("--balancer asks for HAProxy, but %w, or leave out the flag", err)
	}
	return path, nil
}

// checkHAProxy refuses flags that do not work with HAProxy.
func (d *Dev) checkHAProxy() error {
	if !d.behindHAProxy() {
		return nil
	}
	if socket := d.haproxySocket(); len(socket) > socketPathMax {
		return fmt.Errorf("--data-dir is too long: the path of HAProxy's socket, %s, has %d bytes and may have at most %d; choose a shorter directory", socket, len(socket), socketPathMax)
	}
	_, err := haproxyProgram()
	return err
}

// haproxy returns HAProxy as a child process of the demo bank.
func (d *Dev) haproxy() (*child, error) {
	program, err := haproxyProgram()
	if err != nil {
		return nil, err
	}
	config, refusal, broken, tooLarge := d.path("haproxy.cfg"), d.path("503.http"), d.path("502.http"), d.path("431.http")
	for path, text := range map[string][]byte{config: haproxy.Config, refusal: haproxy.Refusal, broken: haproxy.Broken, tooLarge: haproxy.TooLarge} {
		if err := os.WriteFile(path, text, 0o600); err != nil {
			return nil, fmt.Errorf("lab: %w", err)
		}
	}
	port := func(offset int) string { return strconv.Itoa(d.NodePort + offset) }
	env := []string{
		"NETBANK_CUSTOMERS=" + cmp.Or(d.BehindAddr, d.CustomerAddr), "NETBANK_PARTNERS=" + d.PartnerAddr, "NETBANK_SOCKET=" + d.haproxySocket(),
		"NETBANK_503=" + refusal, "NETBANK_502=" + broken, "NETBANK_431=" + tooLarge,
		"NETBANK_CUSTOMER_PORT=" + port(0), "NETBANK_PARTNER_PORT=" + port(1), "NETBANK_OPERATOR_PORT=" + port(2),
	}
	for i := range d.Nodes {
		env = append(env, fmt.Sprintf("NETBANK_COORDINATOR_%d=%s", i+1, haproxyHost(i)))
	}
	if d.CustomerTLS {
		cert, _, ca := d.ServerFiles()
		if err := os.Symlink(serverKeyFile, cert+".key"); err != nil && !os.IsExist(err) { // where HAProxy looks for the key
			return nil, fmt.Errorf("lab: %w", err)
		}
		env = append(env, "NETBANK_CUSTOMERS_CRT="+cert, "NETBANK_CUSTOMER_CA="+ca)
	}
	if d.WorkersFirst {
		env = append(env, "NETBANK_WORKERS_FIRST=1")
	}
	c := newChild(d.DataDir, haproxyName, program, "-db", "-f", config)
	c.Env = env
	return c, nil
}
