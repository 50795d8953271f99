package benchmark

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"

	"netbank/bench/demo"
	"netbank/internal/lab"
	"netbank/internal/lab/harness"
)

// nginxMain is nginx.conf around a bank's upstream block. Its server is that of deploy/nginx/customers.conf without TLS.
const nginxMain = `daemon off;
pid nginx.pid;
error_log stderr;
worker_processes 2;
worker_rlimit_nofile 16384;
events { worker_connections 16000; }
http {
	access_log off;
	client_body_temp_path nginx;
	proxy_temp_path nginx;
	fastcgi_temp_path nginx;
	uwsgi_temp_path nginx;
	scgi_temp_path nginx;
	upstream netbank_customers {
%s
%s	}
	server {
		listen %s;
		location / {
			proxy_pass http://netbank_customers;
			proxy_http_version 1.1;
			proxy_set_header Connection "";
			proxy_set_header Host $http_host;
			proxy_set_header X-Forwarded-For $proxy_add_x_forwarded_for;
			proxy_buffer_size 8k;
			proxy_read_timeout 40s;
		}
	}
}
`

var (
	nginxComment  = regexp.MustCompile(`#.*`)
	nginxUpstream = regexp.MustCompile(`upstream\s+netbank_customers\s*\{([^}]*)\}`)
	nginxServer   = regexp.MustCompile(`\bserver\s[^;]*;`)
)

// nginx serves the customer pages, and balances as a bank's file says.
type nginx struct {
	program string
	rules   string // the file's upstream block without its servers
	file    string
	listen  string
	process *harness.Process
}

// readNginx finds the program, and reads a file like deploy/nginx/customers.conf.
func readNginx(path string) (*nginx, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, fmt.Errorf("--nginx: %w", err)
	}
	rules, found := upstreamRules(text)
	if !found {
		return nil, fmt.Errorf("--nginx: %s has no block \"upstream netbank_customers\"; give a file like deploy/nginx/customers.conf", path)
	}
	program, err := lab.FindServer("nginx")
	return &nginx{program: program, rules: rules}, err
}

// upstreamRules returns the customers' upstream block of a file, without its servers.
func upstreamRules(file []byte) (rules string, found bool) {
	block := nginxUpstream.FindSubmatch(nginxComment.ReplaceAll(file, nil))
	if block == nil {
		return "", false
	}
	return string(nginxServer.ReplaceAll(block[1], nil)), true
}

// raiseNginx starts nginx at the customers' address.
func (r *rig) raiseNginx(ctx context.Context, d *lab.Dev, path string, nodes []demo.Node) (*nginx, error) {
	n, err := readNginx(path)
	if err != nil {
		return nil, err
	}
	n.file = filepath.Join(d.DataDir, "nginx.conf")
	n.listen = d.CustomerAddr
	if err := n.configure(nodes); err != nil {
		return nil, err
	}
	err = r.run(ctx, d.DataDir, "nginx", "http://"+n.listen+"/readyz", harness.ReadyLimit, n.program, "-p", d.DataDir, "-c", n.file)
	n.process = r.processes[len(r.processes)-1]
	return n, err
}

func (n *nginx) configure(nodes []demo.Node) error {
	var servers strings.Builder
	for _, node := range nodes {
		fmt.Fprintf(&servers, "\t\tserver %s fail_timeout=2s;\n", strings.TrimPrefix(node.CustomerURL, "http://"))
	}
	// The servers come last, because nginx checks their parameters against the method.
	return os.WriteFile(n.file, fmt.Appendf(nil, nginxMain, n.rules, &servers, n.listen), 0o600)
}

// reload makes nginx send customers to these nodes.
func (n *nginx) reload(nodes []demo.Node) error {
	if err := n.configure(nodes); err != nil {
		return err
	}
	n.process.Signal(syscall.SIGHUP)
	return nil
}
