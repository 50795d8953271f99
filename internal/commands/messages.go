package commands

import (
	"encoding/json"
	"errors"

	"github.com/alecthomas/kong"

	"netbank/frontend/web"
	"netbank/internal/exit"
)

type messagesCommand struct {
	Templates messageTemplates `cmd:"" help:"Print the templates of all text messages, to register them with a provider."`
}

type messageTemplates struct {
	Node nodeFlags `embed:""`
	Lang string    `help:"Language of the templates: ${enum}." enum:"all,zh-CN,en" default:"all"`
	JSON bool      `name:"json" help:"Print JSON lines."`

	mistakes []error // in the file
}

// Help is what `netbank messages templates --help` says first.
func (*messageTemplates) Help() string {
	return `Examples:
  netbank messages templates --config /etc/netbank/netbank.yaml --lang zh-CN

It takes the file and the flags of 'netbank serve', because the bank's name, its hotline and --message-signature are part of the texts.`
}

// Abridge leaves in --help the flags that change the texts.
func (*messageTemplates) Abridge(ctx *kong.Context) {
	showOnly(ctx, "config", "lang", "json", "bank-name", "bank-name-zh", "bank-hotline", "message-signature")
}

// BeforeResolve reads the configuration file.
func (c *messageTemplates) BeforeResolve(ctx *kong.Context) (err error) {
	for _, flag := range ctx.Selected().Flags {
		flag.Required = false // the texts need no keys or certificates
	}
	c.mistakes, err = c.Node.Load(ctx)
	return err
}

// Run prints the templates.
func (c *messageTemplates) Run(t *terminal) error {
	languages := []web.Locale{web.Chinese, web.English}
	if c.Lang != "all" {
		languages = []web.Locale{web.Locale(c.Lang)}
	}
	all, err := c.Node.MessageTemplates(languages)
	if err = errors.Join(append(c.mistakes, err)...); err != nil {
		return &exit.Error{Code: exit.CodeUsage, Err: c.Node.Explain(err)}
	}
	for _, one := range all {
		if !c.JSON {
			t.say("%s\n    %s", one.Name, one.Text)
		} else if err := json.NewEncoder(t.out).Encode(one); err != nil {
			return err
		}
	}
	return nil
}
