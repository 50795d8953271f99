package commands

import "netbank/internal/setup"

type initCommand struct{ setup.Options }

// Help is what `netbank init --help` says first.
func (*initCommand) Help() string {
	return `Examples:
  netbank init                  # one node on this machine
  netbank init --nodes 3        # a cluster on this machine
  netbank init --hosts 10.0.0.1,10.0.0.2,10.0.0.3 --balancer 10.0.0.10 --customer-url https://pay.bank.example \
      --bank-name "Example Bank" --time-zone Asia/Shanghai --core-addr core.bank.example:8583 --core-pin core.pem
  netbank init --replace 10.0.0.3=10.0.0.4    # a new machine for a coordinator
  netbank init --add 10.0.0.5                 # one more coordinator

It writes a folder for each node, with configuration, keys, certificates from a private authority and a systemd unit; the
configurations of HAProxy and Prometheus; and credentials for an operator and for a test payment. Then it prints the next steps.
It overwrites nothing and starts nothing.

With --replace or --add it changes such a folder: the new node gets the settings of the old one, or of the first.
The files that are rewritten are kept in the folder "replaced".`
}

// Run writes the folder.
func (c *initCommand) Run(t *terminal) error { return setup.Write(&c.Options, t.out) }
