package ops

import (
	"context"
	"crypto/rand"
	"flag"
	"fmt"
	"html"
	"io"
	"maps"
	"net/http"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"netbank/cluster"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/cluster/scaling/expansion"
)

var updateCommands = flag.Bool("update-commands", false, "write "+commandsFile+" anew")

// commandsFile has the command that the console shows for each action. A test of internal/commands parses them.
const commandsFile = "testdata/console-commands.txt"

// drainable is a cluster whose nodes are drained when it is asked to.
type drainable struct{ *fakeCluster }

func (c drainable) DrainNode(ctx context.Context, node journal.NodeID, on bool, operator, reason string) error {
	c.change(node, func(n *ClusterNode) {
		if n.Draining = (time.Time{}); on {
			n.Draining = since
		}
	})
	return c.fakeCluster.DrainNode(ctx, node, on, operator, reason)
}

// actionBank is a port whose operators have certificates, and whose settings and payments are in a real journal.
type actionBank struct {
	*journalBank
	levers   *fakeSettings
	cluster  *fakeCluster
	ann, bob *tab
}

func newActionBank(t *testing.T) *actionBank {
	a := &actionBank{journalBank: newJournalBank(t), levers: newFakeSettings(), cluster: three()}
	a.levers.m = a.m
	h := changedPort(t, io.Discard, nil, drainable{a.cluster}, func(c *Config) {
		c.Operators = a
		c.Plans, c.Campaigns = fakePlanner{a.journalBank, a.levers}, a.journalBank
		c.Bank, c.Records, c.Levers, c.Tokens, c.ClientCertificates = a.journalBank, a.journalBank, a.levers, nil, true
		c.InDoubt = func(max int) ([]journal.Payment, error) { return a.m.InDoubt(max), nil }
	})
	a.ann, a.bob = newTab(t, h, "ann"), newTab(t, h, "bob")
	return a
}

func (a *actionBank) CatchUp(time.Duration) bool            { return true }
func (a *actionBank) Operators() *journal.Operators         { return a.m.Operators() }
func (a *actionBank) Requests() []journal.Request           { return a.m.AllRequests(a.now) }
func (a *actionBank) SignedOut(journal.ConsoleSession) bool { return false }

// preview opens the preview of an action, given as NAME?FIELDS.
func (b *tab) preview(action string) *tab {
	return b.open("/actions/" + strings.Replace(action, "?", "/preview?", 1))
}

// filled returns the preview's form with a reason.
func (b *tab) filled(reason string) (address string, fields url.Values) {
	b.t.Helper()
	address, fields = b.form(`id="confirm"`)
	fields.Set("reason", reason)
	return address, fields
}

func (b *tab) confirm(reason string) *tab { b.t.Helper(); return b.post(b.filled(reason)) }

func TestActions_EachShowsBeforeAndAfterInBothLanguagesAndItsCommand(t *testing.T) {
	a := newActionBank(t)
	doubt, reversing := a.paymentIn(journal.StateInDoubt).ID.String(), a.paymentIn(journal.StateReversing).ID.String()
	sendAs(t, a.port(nil), "ann", "POST", reconciliationPath, reconciling(t, time.Now(), 0, stray(1)), 200)
	var commands []string
	tried, key := map[string]bool{}, regexp.MustCompile(`\b(actions?|field|scale|doubts)\.[a-z]`)
	f := func(b *tab, action, reason, english, chinese string) {
		t.Helper()
		name, _, _ := strings.Cut(action, "?")
		tried[name] = true
		for _, language := range []string{"zh-CN", "en"} {
			b.header.Set("Accept-Language", language)
			form := b.open("/actions/" + action).shows(200).text()
			b.preview(action).shows(200, map[string]string{"en": english, "zh-CN": chinese}[language])
			quotesRequest := strings.HasPrefix(name, "approve-") // whose detail the journal has in English
			if english := englishOn(b.page); language == "zh-CN" && english != "" && !quotesRequest {
				t.Errorf("%s in Chinese shows: %s", action, english)
			}
			if found := key.FindString(form + b.text()); found != "" {
				t.Errorf("%s shows the key of a message: %s", action, found)
			}
		}
		ending := `Done\.|The target is set|The request waits`
		if slices.Contains([]string{"end-lock", "unblock", "end-block"}, name) { // nobody here is locked or blocked
			ending = `Done, but it has no effect\.`
		}
		b.confirm(reason).shows(200, english)
		if !regexp.MustCompile(ending).MatchString(b.text()) {
			t.Fatalf("%s: %s", action, b.text())
		}
		command := html.UnescapeString(regexp.MustCompile(`id="command"[^>]*>([^<]*)<`).FindStringSubmatch(b.page)[1])
		commands = append(commands, strings.NewReplacer(doubt, disputed, reversing, disputed).Replace(command))
	}
	f(a.ann, "scale-out?more=3", "sale on 11 November", "Workers 2 5 Duration until it is changed 2 hours, then 2", "工作节点数 2 5")
	f(a.ann, "scale-in?fewer=2&approval=yes", "it's over", "After approval Workers 5 3", "复核通过后 工作节点数 5 3")
	f(a.bob, "approve-scale?setting=workers", "agreed", "Workers 5 3", `申请人：certificate "ann"；原因：it's over`)
	f(a.ann, "level?level=reserve&for=30m", "双十一", "normal (at most 64 seats) reserve (at most 96 seats)", "常规（并发上限 64） 备用（并发上限 96）")
	f(a.ann, "capacity?capacity=1", "load test", "Stated capacity none: it is measured 1 payment a second", "声明的处理能力 未声明，自动测量 每秒 1 笔")
	f(a.ann, "longest-wait?wait=300", "sale", "Longest wait allowed no limit 300 s", "排队等待上限 不设上限 300 秒")
	f(a.ann, "close-class?class=inquiry", "--slow core", "Balance inquiries open closed", "余额查询 开放 已关闭")
	f(a.ann, "open-class?class=inquiry", "<b>$HOME</b> `x` \"y\"", "Balance inquiries closed open", "余额查询 已关闭 开放")
	f(a.ann, "activate-plan?plan=maintenance&for=1h&approval=yes", "core", "Confirmations of payments open closed", "付款确认 开放 已关闭")
	f(a.bob, "approve-plan?activation=1", "agreed", "Advice to partners follows the load full", "给支付平台的建议 随负载而定 暂停受理")
	f(a.ann, "end-plan?activation=1", "done", "maintenance active ended Confirmations of payments closed open", "maintenance 已启用 已结束")
	f(a.ann, "notice-publish?notice-en=3+%3C+4&notice-zh=三小于四", "outage", "read “3 < 4”, or in Chinese “三小于四”", "将看到“三小于四”")
	f(a.ann, "notice-withdraw?", "over", "do not see the operator's notice", "不再看到")
	a.announce(saleID, time.Hour, 600, 300)
	f(a.ann, "grant-campaign?tps=500，+200&campaign="+saleID, "agreed", "600 asked 0 500", "申请 300 0 200")
	f(a.ann, "cancel-campaign?campaign="+saleID, "off", "Status partial cancelled", "状态 部分核准 已取消")
	f(a.ann, "drain?node=2&force=yes", "kernel", "Node 2 not drained drained Nodes that take customers 4 3", "节点 2 未摘流 已摘流")
	f(a.ann, "undrain?node=2", "kernel", "Node 2 drained not drained Nodes that take customers 3 4", "节点 2 已摘流 未摘流")
	f(a.ann, "resolve?outcome=paid&payment="+doubt, "ticket 1", "State in doubt settled The partner is told PDNG ACSC", "状态 存疑 成功")
	f(a.ann, "resolve?outcome=not-charged&approval=yes&payment="+reversing, "ticket 2", "State being reversed rejected", "核心系统尚未确认冲正")
	a.ann.open("/actions/resolve/preview?outcome=paid&payment="+reversing+"&lang=zh-CN").shows(200, "判定为未扣款").open("/doubts?lang=en")
	clear(a.ann.cookies)
	f(a.bob, "approve-resolution?payment="+reversing, "checked", "not yet known nothing was charged", "状态 冲正中 失败")
	f(a.ann, "close-disagreement?payment=ZZ0000000001", "refunded", "debited CNY 12.34 (end-of-day file) open closed", "未关闭 已关闭")
	restarted := newActionBank(t)
	restarted.accept()
	restarted.holdBacklog()
	f(restarted.ann, "release-backlog?", "same disks", "may be charged twice", "可能被重复扣款")
	partner, h := newPartnerBank(t, func(c *Config) { c.Tokens, c.ClientCertificates = nil, true })
	partner.disableWebhooks(t)
	doubt = partner.cancelled.String()
	f(newTab(t, h, "ann"), "resume-webhooks?partner=1", "repaired", "Webhooks switched off switched on", "已关闭 已开启")
	f(newTab(t, h, "ann"), "resend-webhook?partner=1&id="+doubt, "lost", "one more, about "+doubt, "增加一条")
	f(newTab(t, h, "ann"), "lock-partner?partner=1", "fraud", "is locked at once", "将立即被锁定")
	f(newTab(t, h, "ann"), "unlock-partner?partner=1", "cleared", "can debit its mandates again", "可重新凭代扣授权扣款")
	f(newTab(t, h, "ann"), "end-lock?partner=1&lock=1", "cleared", "is not locked", "未被锁定")
	customers := newTab(t, changedPort(t, io.Discard, &fakeBank{verdict: journal.Done}, nil, withResetCodes), "").signIn(token)
	if !customers.open("/support").hasLink("/actions/block") || customers.open("/scale").hasLink("/actions/block") {
		t.Error("the button of a form is not on its page alone")
	}
	f(customers, "block?username=wang", "stolen", "Customer 7 is signed out at once", "客户 7 将立即退出登录")
	f(customers, "unblock?username=wang", "it is over", "Customer 7 is not blocked", "客户 7 未被冻结")
	f(customers, "end-block?username=wang&block=2", "it is over", "Customer 7 is not blocked", "客户 7 未被冻结")
	f(customers, "unlock?username=wang", "called back", "wrong attempts of customer 7", "客户 7 的错误尝试记录")
	f(customers, "reset-code?username=wang", "forgotten", "Mandates and passkeys stay", "代扣授权和通行密钥保持不变")
	f(customers, "recover?username=wang&phone=%2B8613900005678&authenticator=none&end-block=1", "theft", "The authenticator is removed", "身份验证器将被删除")
	f(customers, "recover?username=wang&end-block=2", "theft", "is signed out", "客户 7")
	customers.shows(200, "1234 5678 9012")
	table, err := os.ReadFile("internal/console/action_table.go")
	names := regexp.MustCompile(`name: "([\w-]+)", page:`).FindAllStringSubmatch(string(table), -1)
	if len(names) == 0 {
		t.Fatalf("no action is found (%v)", err)
	}
	for _, name := range names {
		if !tried[name[1]] {
			t.Errorf("the action %s is not tried here", name[1])
		}
	}

	var audit []string
	for _, act := range a.m.Acts(99)[1:] {
		audit = append(audit, strings.NewReplacer("certificate ", "", `"`, "").Replace(act.Verb+" "+act.Operator+" "+act.Approver+": "+act.Reason))
	}
	if got := strings.Join(append(audit, a.cluster.asked...), "\n"); got != `workers ann : sale on 11 November
workers-proposed ann : it's over
workers ann bob: it's over
request-approve bob : agreed
level ann : 双十一
policy ann : load test
policy ann : sale
policy ann : --slow core
policy ann : <b>$HOME</b> `+"`x`"+` y
plan-proposed ann : core
plan ann bob: core
request-approve bob : agreed
plan-deactivate ann : done
notice-publish ann : outage
notice-withdraw ann : over
campaign-grant ann : agreed
campaign-cancel ann : off
resolve ann : ticket 1
resolve-proposed ann : ticket 2
resolve ann bob: ticket 2
request-approve bob : checked
close-disagreement ann : refunded
drain 2 true certificate "ann" kernel
drain 2 false certificate "ann" kernel` {
		t.Errorf("the audit has:\n%s", got)
	}
	checkCommands(t, strings.Join(commands, "\n")+"\n")
}

// englishOn returns the first text of a page that could not be translated.
func englishOn(page string) string { return regexp.MustCompile(`<span lang="en">.*`).FindString(page) }

func checkCommands(t *testing.T, got string) {
	if *updateCommands {
		if err := os.WriteFile(commandsFile, []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if want, err := os.ReadFile(commandsFile); err != nil || got != string(want) {
		t.Errorf("the commands are not those of %s (%v); -update-commands writes it anew:\n%s", commandsFile, err, got)
	}
}

func TestActions_DryRunsAreInChineseToo(t *testing.T) {
	a := newActionBank(t)
	doubt, reversing := a.paymentIn(journal.StateInDoubt).ID.String(), a.paymentIn(journal.StateReversing).ID.String()
	a.ann.header.Set("Accept-Language", "zh")
	for _, action := range []string{
		"scale-out?more=1", "scale-in?fewer=1&approval=yes", "level?level=reserve", "close-class?class=confirm", "close-class?class=sign-in", "drain?node=1",
		"resolve?outcome=paid&approval=yes&payment=" + doubt, "resolve?outcome=paid&payment=" + reversing, "resolve?outcome=not-charged&payment=" + reversing,
	} {
		if english := englishOn(a.ann.preview(action).shows(200).page); english != "" {
			t.Errorf("%s: %s", action, english)
		}
	}
}

func TestActions_NeedTheVisitorsCSRFTokenAndAPageOfThisPort(t *testing.T) {
	a := newActionBank(t)
	h := settingsPort(t, &fakeBank{}, three(), a.levers)
	for _, pair := range [][2]*tab{{a.ann, a.bob}, {newTab(t, h, "").signIn(token), newTab(t, h, "").signIn(token)}} {
		b, other, moved := pair[0], pair[1], len(a.levers.moved)
		_, others := other.preview("level?level=reserve").filled("x")
		address, fields := b.preview("level?level=reserve").filled("x")
		for _, csrf := range []string{"", "x", others.Get("csrf")} {
			forged := maps.Clone(fields)
			forged.Set("csrf", csrf)
			b.post(address, forged).shows(403, "Nothing was changed")
		}
		b.open(address+"&"+fields.Encode()).shows(200, "Before and after")
		for _, site := range []string{"cross-site", "same-site"} {
			b.header.Set("Sec-Fetch-Site", site)
			b.post(address, fields).shows(403, "another website")
			b.post("/sign-in", url.Values{"token": {token}}).shows(403, "another website")
		}
		if len(a.levers.moved) != moved {
			t.Fatal("a refused form has changed the level")
		}
		b.header.Set("Sec-Fetch-Site", "same-origin")
		b.post(address, fields).shows(200, "Done")
		other.open(b.at).shows(404, "Events lists every change") // a result may have a code for a new password
	}
}

func TestActions_APreviewThatIsSentManyTimesIsDoneOnce(t *testing.T) {
	a := newActionBank(t)
	address, fields := a.ann.preview("scale-out?more=1").filled("sale")
	var clicks sync.WaitGroup
	for range 8 {
		clicks.Go(func() {
			if w := a.ann.request(address, fields); w.Header().Get("Location") != "/actions/scale-out/results/"+fields.Get("submission") {
				t.Errorf("a click gets %d", w.Code)
			}
		})
	}
	clicks.Wait()
	a.ann.post(address, fields).shows(200, "The target is set", "Workers 2 3").open(a.ann.at).shows(200, "The target is set")
	fields.Set("submission", rand.Text()) // as at another node, or after the result is forgotten
	a.ann.post(address, fields).shows(409, "something has changed since the preview", "Workers 3 4")
	if n := len(a.levers.moved); n != 1 {
		t.Errorf("%d changes", n)
	}
}

func TestActions_AReversalThatBeginsAfterThePreviewIsShownFirst(t *testing.T) {
	a := newActionBank(t)
	p := a.paymentIn(journal.StateInDoubt)
	a.ann.preview("resolve?outcome=paid&payment=" + p.ID.String())
	a.must(&journal.Command{Body: &command.Command_BeginReversal{BeginReversal: &command.BeginReversal{PaymentId: p.ID[:]}}})
	a.ann.confirm("ticket 1").shows(409, "something has changed", "Warning a reversal of this payment may already have been sent", "--reason 'ticket 1'")
	if now, _ := a.m.Payment(p.ID); now.State != journal.StateReversing {
		t.Fatalf("it is %v", now.State)
	}
	a.ann.confirm("ticket 1").shows(200, "Done")
}

func TestActions_WaitForAnotherOperatorIfTheNodeRequiresApproval(t *testing.T) {
	a := newActionBank(t)
	a.levers.approval = true
	id := a.paymentIn(journal.StateInDoubt).ID.String()
	f := func(page, ask, approve string, done func() bool) {
		t.Helper()
		a.ann.preview(ask).shows(200, "Ask for approval").confirm("needed").shows(200, "waits for a second operator")
		if a.ann.open(page).shows(200, "Another operator must approve it"); a.ann.hasLink("/actions/"+approve) || done() {
			t.Fatalf("%s offers her own request, or it is done: %v", page, done())
		}
		a.ann.preview(approve).shows(409, "you cannot approve your own request")
		if !a.bob.open(page).shows(200, "needed").hasLink("/actions/" + approve) {
			t.Fatalf("%s has no button for the other operator", page)
		}
		if a.bob.preview(approve).confirm("agreed").shows(200, "Done"); !done() {
			t.Errorf("%s is not done", ask)
		}
	}
	f("/scale", "level?level=reserve", "approve-scale?setting=level", func() bool { return a.levers.m.Wishes().Level.Now.Value == 1 })
	f("/doubts", "resolve?outcome=paid&payment="+id, "approve-resolution?payment="+id, func() bool { return len(a.m.InDoubt(1)) == 0 })
}

func TestActions_BadInputChangesNothingAndSaysWhy(t *testing.T) {
	a := newActionBank(t)
	f := func(action string, status int, text string) {
		t.Helper()
		if a.ann.preview(action).shows(status, text); strings.Contains(a.ann.page, `id="confirm"`) || strings.Contains(a.ann.page, "<i>") {
			t.Errorf("%s can be confirmed, or shows its input as HTML", action)
		}
	}
	f("scale-out?more=-1", 400, "is -1. Enter a whole number from 1")
	f("scale-out?more=4294967297", 400, "Enter a whole number")
	f("scale-out?more=9999", 400, "the target is 10001 workers, but local runs at most")
	f("scale-out?for=<i>", 400, "is <i>. Choose one of: 30m")
	f("scale-in?fewer=3", 409, "Remove at most 2")
	f("level?", 400, "“Level” is missing")
	f("approve-scale?setting=level", 409, "No request waits")
	f("close-class?class=resolve", 400, "Choose one of: confirm")
	f("drain?node=../lead", 409, "The cluster has no node ../lead")
	f("drain?node=%00", 400, "must be one line")
	f("resolve?outcome=paid&payment=<i>", 400, "36 characters")
	f("resolve?outcome=paid&payment="+disputed, 409, "is not in doubt")
	f("close-disagreement?payment=unlisted", 409, "No disagreement about unlisted is open")
	f("other?", 404, "no such action")
	for _, reason := range []string{"", " ", "a\nb", strings.Repeat("因", ReasonRunesMax+1)} {
		a.ann.preview("level?level=reserve").confirm(reason).shows(400, "Give a reason of 1 to 200 characters")
	}
	a.ann.confirm(strings.Repeat("x", FormBytesMax)).shows(400, "at most 16384 bytes")
	a.ann.open("/actions/level/results/"+rand.Text()).shows(404, "Events lists every change")
	if len(a.levers.moved)+len(a.cluster.asked) > 0 {
		t.Errorf("changed: %v, %v", a.levers.moved, a.cluster.asked)
	}
}

func TestActions_DrainingTheLastNodeNeedsForceAndWarns(t *testing.T) {
	a := newActionBank(t)
	a.cluster.down(2).down(3).down(4)
	a.ann.preview("drain?node=1").shows(409, "payments would stop", "Drain even if")
	a.ann.preview("drain?node=1&force=yes").shows(200, "Nodes that take customers 1 0", "Warning No other node can take its customers")
}

func TestActions_AnUnknownOutcomeIsNotCalledFailed(t *testing.T) {
	a := newActionBank(t)
	for err, want := range map[error]string{cluster.ErrUnknown: "It is not known whether it was done", cluster.ErrNoLeader: "It was not done"} {
		a.levers.err = err
		if a.ann.preview("level?level=reserve").confirm("x").shows(http.StatusOK, want); strings.Contains(a.ann.text(), "Done") {
			t.Error(a.ann.text())
		}
	}
}

func TestScalePage_IsGreenOnlyWithoutABottleneckOrAClosedClass(t *testing.T) {
	a := newActionBank(t)
	f := func(limit expansion.Limit, headline string, green bool) {
		t.Helper()
		a.levers.found = &expansion.Finding{Limit: limit}
		if a.ann.open("/scale").shows(200, headline); strings.Contains(a.ann.page, `id="headline" class="good"`) != green {
			t.Errorf("%s: green is not %v", headline, green)
		}
	}
	f(expansion.LimitNone, "there is no bottleneck", true)
	f(expansion.LimitUnknown, "not known yet", false)
	f(expansion.LimitCore, "More workers would not help", false)
	f(expansion.LimitSignIn, "More workers help", false)
	f(expansion.LimitMessages, "Bottleneck the message gateway", false)
	f(expansion.LimitIdentityProvider, "Bottleneck the identity provider", false)
	a.ann.preview("close-class?class=sign-in").confirm("storm")
	f(expansion.LimitNone, "their class is closed", false)
	a.cluster.change(1, func(n *ClusterNode) { n.Leader = false })
	f(expansion.LimitNone, "may be out of date", false)
}

func TestDoubtsPage_ListsDisagreementsByPagesAndSaysWhatItDoesNotKnow(t *testing.T) {
	a := newActionBank(t)
	const disagreementsPerPage = 100
	var strays []Difference
	for n := range disagreementsPerPage + 1 {
		strays = append(strays, stray(n))
	}
	sendAs(t, a.port(nil), "ann", "POST", reconciliationPath, reconciling(t, time.Now(), 0, strays...), 200)
	buttons := func(address string) int {
		return strings.Count(a.ann.open(address).page, "/actions/close-disagreement")
	}
	if first := buttons("/doubts"); first != disagreementsPerPage || !a.ann.hasLink("/doubts?skip=100") || buttons("/doubts?skip=100") != 1 || buttons("/doubts?skip=999") != 0 {
		t.Errorf("the first page has %d buttons", first)
	}
	a.ann.preview("close-disagreement?payment="+stray(100).Reference).confirm("refunded").open("/doubts?all=1").shows(200, "Open disagreements 100", `certificate "ann": refunded`)
	b := newTab(t, changedPort(t, io.Discard, &fakeBank{status: cluster.Status{Role: "follower"}}, nil, func(c *Config) {
		c.Records, c.InDoubt = a.journalBank, func(int) ([]journal.Payment, error) { return nil, nil }
	}), "").signIn(token)
	b.open("/doubts").shows(200, "may be out of date")
	b.h = newPort(t, &fakeBank{worker: true})
	if b.open("/doubts").shows(404, "In doubt not known"); strings.Contains(b.text(), "No payment is in doubt") {
		t.Error("without a journal it says that none is in doubt")
	}
}

func TestForms_AnOldPreviewDoesNotLiftANewerBlock(t *testing.T) {
	bank := &fakeBank{verdict: journal.Done}
	b := newTab(t, changedPort(t, io.Discard, bank, nil, func(*Config) {}), "").signIn(token)
	for _, reason := range []string{"stolen", "stolen again"} {
		b.preview("unblock?username=wang")
		bank.block = journal.Block{At: 1000, Operator: "token", Reason: reason}
		if b.confirm("it is over").shows(409, "something has changed", reason); len(bank.commands) > 0 {
			t.Fatalf("the block for %q was lifted unseen", reason)
		}
	}
	b.open("/actions/unblock/preview?username=wang&lang=zh-CN").shows(200, "被 运维令牌 冻结")
	if b.confirm("it is over").shows(200); len(bank.commands) != 1 {
		t.Errorf("%d commands", len(bank.commands))
	}
}

func TestActions_TheStateCanBeConfirmedAfterClosing(t *testing.T) {
	a := newActionBank(t)
	id := a.paymentIn(journal.StateInDoubt).ID
	a.must(&journal.Command{Body: &command.Command_Settle{Settle: &command.Settle{
		PaymentId: id[:], Outcome: command.Outcome_OUTCOME_APPROVED, ResponseCode: "00",
	}}})
	a.must(&journal.Command{Body: &command.Command_Contradiction{Contradiction: &command.Contradiction{
		PaymentId: id[:], Outcome: command.Outcome_OUTCOME_REVERSED,
	}}})
	f := func(fields, preview string, contradicted bool) {
		t.Helper()
		a.ann.preview("close-disagreement?payment="+id.String()+fields).shows(200, preview).confirm("checked").shows(200, "Done.")
		if p, _ := a.m.Payment(id); p.Contradicted != contradicted {
			t.Errorf("after %q: %+v", fields, p)
		}
	}
	f("", "are rejected", true)
	f("&state-stands=yes", "refunds are possible", false)
}

func TestScalePage_OffersNoMoreWorkersThanThereAre(t *testing.T) {
	a := newActionBank(t)
	left := fmt.Sprint(a.levers.WorkersMax() - 2)
	a.ann.open("/scale").shows(200, "Can be added "+left).open("/actions/scale-out").shows(200, "At most "+left)
	a.ann.preview("scale-out?more="+left).confirm("sale").shows(200, "The target is set")
	if a.ann.open("/scale").hasLink("/actions/scale-out") {
		t.Error("the button is offered without a worker to add")
	}
}
