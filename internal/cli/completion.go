package cli

import (
	"github.com/alecthomas/kong"

	"netbank/deploy/completion"
)

// CompletionCommand is the command "completion" of both programs.
type CompletionCommand struct {
	Shell string `arg:"" help:"bash, zsh or fish." enum:"bash,zsh,fish"`
}

// Help is what `completion --help` says first.
func (*CompletionCommand) Help() string {
	return `The packages and 'make install' install these scripts. Otherwise add a line to the shell's startup file:
  source <(netbank completion bash)
  source <(netbank completion zsh)       # after compinit
  netbank completion fish | source`
}

// Run prints the script.
func (c *CompletionCommand) Run(k *kong.Kong) error {
	script, err := completion.Script(c.Shell, k.Model.Name)
	if err == nil {
		_, err = k.Stdout.Write(script)
	}
	return err
}
