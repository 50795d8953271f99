package console

import (
	"html/template"
	"slices"
	"strings"
	"time"

	"netbank/cluster/phrase"
	"netbank/cluster/verdict"
)

// banner is the answer to "are payments getting through?" at the top of Now and Cluster.
type banner struct {
	Level    verdict.Level
	Title    string // the headline as plain text
	Headline template.HTML
	Since    time.Time // zero: not known
	Share    string    // how many of those who tried have paid
	Wait     string    // the waiting time, while there is a line
	LineWait string    // the same in a few words
	Findings []findingView
	Advice   []*phrase.Phrase // of this node
	Figures  *verdict.Flow    // of the last minute; nil: there are no current ones
}

// findingView is a finding in words.
type findingView struct{ Cause, Remedy, NoHelp template.HTML }

// Tone returns the class that colours the banner.
func (b *banner) Tone() string {
	return map[verdict.Level]string{verdict.Good: "good", verdict.Degraded: "warn", verdict.Failing: "bad"}[b.Level]
}

// bannerOf joins the verdict on the cluster with what this node knows of itself. It is green only if both are well.
func (p *Console) bannerOf(l locale, s *ownStatus) *banner {
	v := verdict.Verdict{Finding: verdict.Finding{Level: verdict.Good, Cause: verdict.None}}
	if s.Health != nil {
		v = s.Health.Verdict
	} else if p.Monitor != nil {
		v = p.Monitor.Verdict()
	}
	b := &banner{Level: v.Level, Since: v.Since, Figures: v.LastMinute, Advice: s.AdvicePhrases}
	language := verdict.Language(l.language)
	text := v.Text(language)
	b.Title, b.Headline, b.Share, b.Wait = text.Headline, sentenceHTML(text.Headline), text.Share, text.Wait
	if v.Line != nil {
		b.LineWait = v.Line.Wait(language)
	}
	for _, t := range v.Texts(language) {
		b.Findings = append(b.Findings, findingView{sentenceHTML(t.Cause), sentenceHTML(t.Remedy), sentenceHTML(t.NoHelp)})
	}
	own := func(level verdict.Level, headline *phrase.Phrase) {
		b.Level, b.Since, b.Title, b.Headline = level, time.Time{}, l.plain(headline), l.phrase(headline)
	}
	const electing = "verdict.electing"
	switch leaderless := s.Cluster != nil && !s.Cluster.Alone && s.Cluster.Leader == 0; {
	case v.Level == verdict.Failing:
	case !s.answered:
		own(verdict.Unknown, phrase.New("verdict.silent"))
		b.Advice = append(slices.Clip(b.Advice), phrase.New("advice.silent"))
	case s.VerdictLevel == verdict.Failing:
		own(verdict.Failing, s.VerdictPhrase)
	case leaderless, s.VerdictPhrase.Is(electing): // the verdict is the last leader's
		own(verdict.Unknown, phrase.New(electing))
	case (v.Level == verdict.Good || v.Cause == verdict.None && v.Level == verdict.Degraded) && !s.Well():
		own(verdict.Degraded, s.VerdictPhrase)
	}
	b.Title = strings.ReplaceAll(b.Title, "`", "")
	return b
}
