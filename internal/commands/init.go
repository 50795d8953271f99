package commands

import "netbank/internal/setup"

type initCommand struct{ setup.Options }

// Help is what `netbank init --help` says first.
func (*initCommand) Help() string {
	return `Examples:
  netbank init                  # one node on this machine
  netbank init --nodes 3        # a cluster on this machine
  netbank init --hosts 10.0.0.1,10.0.0.2,10.0.0.3 --balancer 10.0.0.11,10.0.0.12 --virtual-ip 10.0.0.10 \
      --customer-url https://pay.bank.example --bank-name "Example Bank" --time-zone Asia/Shanghai \
      --core-addr core.bank.example:8583 --core-pin core.pem \
      --core-capacity 800 --message-gateway https://sms.bank.example/v1/messages
  netbank init --standby 10.0.0.21,10.0.0.22  # reserve machines for that bank
  netbank init --remove 10.0.0.22             # give one of them up
  netbank init --replace 10.0.0.3=10.0.0.4    # a new machine for a coordinator
  netbank init --add 10.0.0.5                 # one more coordinator
  netbank init --renew                        # before its certificates expire

It writes a folder for each node, with configuration, keys, certificates from a private authority and a systemd unit; the
configurations of HAProxy and Prometheus; and credentials for an operator and for a test payment. Then it prints the next steps.
It overwrites nothing and starts nothing.

The flags for the core, the message gateway and the archive are those of 'netbank serve', and the files that they name are
copied to the nodes. Without --core-addr or --core-url, a simulated core runs on the first machine.

With --standby, --replace or --add it changes such a folder: a new node gets the settings of the old one, or of the first.
The files that are rewritten are kept in the folder "replaced".`
}

// Run writes the folder.
func (c *initCommand) Run(t *terminal) error { return setup.Write(&c.Options, t.out) }
