package commands

import (
	"time"

	"netbank/frontend/ops"
)

type noticeCommand struct {
	Show     noticeShow     `cmd:"" default:"withargs" help:"Show what waiting customers read now (the default)."`
	Publish  noticePublish  `cmd:"" help:"Publish a notice, in place of the last one."`
	Withdraw noticeWithdraw `cmd:"" help:"Take an operator's notice down before its time is over."`
}

// Help is what `netbank notice --help` says first.
func (*noticeCommand) Help() string {
	return `Examples:
  netbank notice publish --en "We are repairing a fault." --zh "我们正在排除故障。" --for 30m --reason "core outage"
  netbank notice show
  netbank notice withdraw --reason "the core is back"

Customers read the notice while they wait in line or in the queue, and when they are refused. It is one line of plain text in each language, of up to
200 characters, and ends by itself. A plan can have a notice too; that of an operator goes first.`
}

type noticeShow struct{ reading }

// Run prints the notice in force.
func (c *noticeShow) Run(t *terminal) error {
	var n ops.WaitingNotice
	return c.read(t, c.JSON, "/api/v1/notice", &n, func() {
		if n.End.IsZero() {
			t.say("No notice is shown.")
			return
		}
		t.say("English  %s", n.English)
		t.say("Chinese  %s", n.Chinese)
		t.say("until    %s", local(n.End))
		if n.Plan != "" {
			t.say("plan     %s", n.Plan)
		}
	})
}

type noticePublish struct {
	changeCommand
	English string        `name:"en" required:"" placeholder:"TEXT" help:"The notice in English."`
	Chinese string        `name:"zh" required:"" placeholder:"TEXT" help:"The notice in Chinese."`
	For     time.Duration `default:"1h" help:"For how long it is shown, 1m to 24h."`
}

// Run publishes the notice.
func (c *noticePublish) Run(t *terminal) error {
	request := ops.WaitingNoticeRequest{English: c.English, Chinese: c.Chinese, ForSeconds: int64(c.For / time.Second), Reason: c.Reason}
	return c.change(t, "/api/v1/notice", request, nil)
}

type noticeWithdraw struct{ changeCommand }

// Run withdraws the notice.
func (c *noticeWithdraw) Run(t *terminal) error {
	return c.change(t, "/api/v1/notice/withdraw", ops.ReasonRequest{Reason: c.Reason}, nil)
}
