//go:build slow

package banktest

import (
	"testing"
	"time"
)

func TestWaitingPage_NamesAnOutageAndPromisesNoTime(t *testing.T) {
	f := func(begin, end func(waiter)) {
		runInLine(t, func(w waiter) {
			begin(w)
			w.Await("the page to name the outage", func() bool {
				time.Sleep(time.Second)
				return w.app().Cause == "outage"
			})
			for range 20 {
				w.sees("line", saysOutage, saysNoTime)
				if a := w.app(); a.State != "waiting" || a.Cause != "outage" || a.ToSeconds != nil {
					w.T.Fatalf("an app is told %+v", a)
				}
				time.Sleep(3 * time.Second)
			}
			end(w)
			w.Await("a time or the turn", func() bool {
				time.Sleep(time.Second)
				a := w.app()
				return a.ToSeconds != nil || a.State == "turn"
			})
		})
	}
	f(func(w waiter) { w.Core.Kill() }, func(w waiter) { w.StartCore() })
	f(func(w waiter) { w.Faults(`{"freeze":true}`) }, func(w waiter) { w.Faults(`{}`) })
}

func TestNotice_IsPlainTextInBothLanguagesAndEndsByItself(t *testing.T) {
	runInLine(t, func(w waiter) {
		const english = `Back soon <a href="x">{{.Time}}</a>`
		w.does("notice", "publish", "--en", english, "--zh", "即将恢复", "--for=1m")
		w.Restart()
		time.Sleep(time.Second)
		w.sees("line", noticeLabel, "Back soon &lt;a href=&#34;x&#34;&gt;{{.Time}}&lt;/a&gt;")
		w.wantPage(w.customer, w.poll+"&lang=zh-CN", "line", "即将恢复")
		if a := w.app(); a.Notice != english {
			t.Errorf("an app is told %+v", a)
		}
		w.Operate(0, []string{"notice", "show"}, english, "即将恢复")
		w.Operate(0, []string{"audit"}, "notice-publish", "即将恢复")
		time.Sleep(time.Minute)
		if a := w.app(); a.Notice != "" {
			t.Errorf("after its end, an app is told %+v", a)
		}
		w.Operate(0, []string{"notice", "show"}, "No notice")
	})
}
