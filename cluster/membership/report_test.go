package membership

import (
	"encoding/json"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"netbank/cluster"
	"netbank/cluster/peer"
	"netbank/cluster/phrase"
	"netbank/cluster/scaling/expansion"
)

func TestReportsAreSanitized(t *testing.T) {
	text, err := json.Marshal(report{
		Version: "netbank 1\n\x1b[2J", Operator: "https://10.0.0.2:9090", Ready: true, NotReady: slices.Repeat([]string{strings.Repeat("长", 400)}, 20),
		Led: &leaderState{Coordinators: []peer.Member{{Node: 1, Role: peer.Coordinator, Addr: "a:1"}}},
	})
	if err != nil {
		t.Fatal(err)
	}
	a, err := decodeReport(text)
	if err != nil || a.Version != "netbank 1  [2J" || a.Operator != "https://10.0.0.2:9090" || len(a.NotReady) != reportReasonsMax || utf8.RuneCountInString(a.NotReady[0]) != reportTextRunesMax {
		t.Errorf("%+v, %v", a, err)
	}
	if a, err := decodeReport([]byte(`{"pressure":{"signIn":900,"processor":-1,"waitMillis":-5}}`)); err != nil || *a.Pressure != (expansion.Pressure{SignIn: 100}) {
		t.Errorf("%+v, %v", a.Pressure, err)
	}
	for _, addr := range []string{"javascript:alert(1)", "http://a/?x", "http://a b", "http://$(reboot)", "http://u:p@a", "http://a/path", "http://", "9090"} {
		if validOperatorURL(addr) {
			t.Errorf("%q is shown as an operator's port", addr)
		}
	}
	for _, addr := range []string{"http://127.0.0.1:9090", "https://node-1.bank.example:9090", "https://[::1]:9090"} {
		if !validOperatorURL(addr) {
			t.Errorf("%q is not shown as an operator's port", addr)
		}
	}
	for _, bad := range []string{
		``, `[]`, `{"trusts":["a","b","c"]}`, `{"led":{"authorities":["","",""]}}`,
		`{"led":{"coordinators":[{"node":0,"role":"coordinator","addr":"a:1"}]}}`, `{"led":{"coordinators":[{"node":1,"role":"worker","addr":"a:1"}]}}`,
		`{"led":{"coordinators":[{"node":1,"role":"coordinator"}]}}`,
	} {
		if _, err := decodeReport([]byte(bad)); err == nil {
			t.Errorf("%s was read", bad)
		}
	}
	if a, err := decodeReport([]byte(`{"ready":true,"later":{"more":1}}`)); err != nil || !a.Ready {
		t.Errorf("what a later version says more: %v", err)
	}
}

func FuzzDecodeReport(f *testing.F) {
	f.Add([]byte(`{"version":"netbank 1","operator":"http://127.0.0.1:9090","ready":true,"core":{"reachable":true},"trusts":["ab"]}`))
	f.Add([]byte(`{"notReady":["a"],"led":{"authorities":["AAEC"],"issuer":"ab","coordinators":[{"node":1,"role":"coordinator","addr":"a:1"}],"coreShut":true}}`))
	f.Add([]byte(`{"led":null,"serving":true,"pressure":{"signIn":96,"processor":40,"connections":3,"waitMillis":1200}}`))
	f.Fuzz(func(t *testing.T, text []byte) {
		a, err := decodeReport(text)
		if err != nil {
			return
		}
		if len(a.NotReady) > reportReasonsMax || len(a.Trusts) > peer.AuthoritiesMax || a.Operator != "" && strings.ContainsAny(a.Operator, " '\"$`;|&<>\n") {
			t.Errorf("%+v", a)
		}
		for _, line := range append(a.NotReady, a.Version, a.Core.LastError) {
			if utf8.RuneCountInString(line) > reportTextRunesMax || strings.ContainsAny(line, "\n\r\x1b") {
				t.Errorf("%q", line)
			}
		}
		if mb := a.Pressure; mb != nil && *mb != mb.Fit() {
			t.Errorf("%+v", mb)
		}
		if l := a.Led; l != nil && (len(l.Authorities) > peer.AuthoritiesMax || len(l.Coordinators) > peer.MembersMax) {
			t.Errorf("%+v", l)
		}
	})
}

// Nodes of different versions run side by side during an upgrade.
func TestReportKeepsItsWireFormat(t *testing.T) {
	const wire = `{"version":"v","operator":"http://a:9090","ready":true,"notReady":["n"],` +
		`"core":{"reachable":true,"since":"2010-11-11T00:00:00Z","lastError":"e"},"certificateEnd":"2010-11-12T00:00:00Z","warnings":["w"],` +
		`"authority":"ab","trusts":["ab"],"keys":["k"],"seals":"k","memory":true,"ending":true,"serving":true,"left":0,"customers":"a:8080","partners":"a:8443",` +
		`"led":{"authorities":["AAEC"],"issuer":"ab","coordinators":[{"node":1,"role":"coordinator","addr":"a:1"}],"coreShut":true,"coreSilent":true,"alike":{"TZ":1}}}`
	a, err := decodeReport([]byte(wire))
	if err != nil {
		t.Fatal(err)
	}
	if got, err := json.Marshal(a); err != nil || string(got) != wire {
		t.Errorf("%v\n got %s\nwant %s", err, got, wire)
	}
}

// passOn sends a report with these warnings and phrases, and returns the phrases that the other node gets.
func passOn(t *testing.T, texts []string, phrases []json.RawMessage) []*phrase.Phrase {
	t.Helper()
	text, err := report{Warnings: texts, WarningPhrases: phrases}.encode()
	if err != nil || len(text) > cluster.AboutBytesMax {
		t.Fatalf("%d bytes, %v", len(text), err)
	}
	a, err := decodeReport(text)
	if err != nil {
		t.Fatal(err)
	}
	return decodePhrases(a.WarningPhrases, a.Warnings)
}

func TestPhrasesSurviveTheReport(t *testing.T) {
	two := phrase.New("node", "n", 2)
	sent := []*phrase.Phrase{phrase.Sentence(phrase.Join("join.items", two, phrase.Time(time.Unix(1e9, 0), time.DateOnly))), two}
	if got := passOn(t, phrase.Texts(sent), encodePhrases(sent)); !reflect.DeepEqual(got, sent) {
		t.Errorf("got %#v", got)
	}
	long := []*phrase.Phrase{phrase.New("node", "n", "\x1b"+strings.Repeat("长", 400))}
	got := passOn(t, phrase.Texts(long), encodePhrases(long))[0]
	if !got.Is("node") || got.Text != sanitize(long[0].Text) || got.Args["n"].Text != sanitize(long[0].Args["n"].Text) {
		t.Errorf("not sanitized: %#v", got)
	}
}

func TestTextsStandInForPhrasesThatAreMissingOrExceedTheBounds(t *testing.T) {
	f := func(what string, n int, phrases ...json.RawMessage) {
		t.Helper()
		got := passOn(t, slices.Repeat([]string{"text"}, n), slices.Repeat(phrases, n))
		if want := slices.Repeat([]*phrase.Phrase{phrase.Untranslated("text")}, n); !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %#v", what, got)
		}
	}
	sized := func(bytes int) json.RawMessage {
		return encodePhrases([]*phrase.Phrase{phrase.New("node", "n", strings.Repeat("x", bytes/2))})[0]
	}
	f("an older node", 2)
	f("null", 1, json.RawMessage(`null`))
	f("another form", 1, json.RawMessage(`{"key":7}`))
	f("an empty argument", 1, json.RawMessage(`{"key":"node","args":{"n":null}}`))
	f("too deep", 1, json.RawMessage(strings.Repeat(`{"parts":[`, phraseDepthMax)+`"x"`+strings.Repeat(`]}`, phraseDepthMax)))
	f("too large", 1, sized(phraseBytesMax))
	f("too large together", reportReasonsMax, sized(cluster.AboutBytesMax/reportReasonsMax))
}
