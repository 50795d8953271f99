//go:build !race

package orders

import (
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"netbank/internal/lab/provider"
	"netbank/internal/oidc"
)

// recovered is the block that a recovery leaves on a customer of the provider.
const recovered = "recovered"

// stolen is the password at the provider that a thief knows.
var stolen = right{providerPassword, 1}

// providerActs need a bank with a provider.
var providerActs = []string{"move", "trip", "keep-trip", "provider-down", "second-person"}

// drawProvider returns steps that are about the identity provider and one other topic.
func drawProvider(seed int) []string {
	random := rand.New(rand.NewPCG(uint64(seed), 5))
	others := []topic{credentials, credentials, protections, protections, records, nightlyFiles}
	steps := drawAbout(identityProvider|others[random.IntN(len(others))], random, seed/sequencesPerBank)
	first := []string{"move:provider", "move:provider", "move:provider-only", "move:omitted"}
	// These take the place of get-back. After it, the acts that are seldom drawn can succeed.
	const last = "keep-trip:begun new-key deliver:newest get-back provider-down:session sign-out reset-at-provider bypass-provider readmit"
	return slices.Concat([]string{"add-passkey", first[random.IntN(len(first))]}, steps[:len(steps)-1], strings.Fields(last))
}

func needsProvider(step string) bool {
	name, _, _ := strings.Cut(step, ":")
	return slices.Contains(providerActs, name)
}

// openProvider serves a simulated provider, whose user names are the sequences' ids. Passkeys do not sign its customers in.
func (b *bank) openProvider() {
	const client, secret, claim = "netbank", "the-secret-of-the-client-netbank", "customer_id"
	issuer := b.Serve(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { b.provider.ServeHTTP(w, r) }))
	b.provider = provider.New(provider.Config{
		Issuer: issuer, ClientID: client, ClientSecret: secret, Claim: claim, ReturnURL: b.Demo.Customer.URL + oidc.ReturnPath,
		Authenticate: b.authenticate,
	})
	b.Demo.Provider.URL = issuer
	b.Flags = append(b.Flags, "--oidc-issuer="+issuer, "--oidc-client-id="+client, "--oidc-customer-claim="+claim,
		"--oidc-secret-file="+b.File("provider.secret", secret))
}

func (b *bank) authenticate(username, password string) (customer uint64, ok bool) {
	if customer, known := secondPersons[username]; known {
		return customer, true
	}
	for _, s := range b.sequences {
		if username == strconv.Itoa(s.id) {
			return uint64(s.id), password == s.values[s.current[providerPassword]]
		}
	}
	return 0, false
}

// trip is a browser's way to the provider and back.
type trip struct {
	browser *browser
	ticket  right
	form    string // the address of the provider's form; empty: the bank has not sent the browser there
	back    string // the address of the last return; empty: the form has not been accepted
}

// tick separates a ticket's time from that of the acts around it, even while the journal's time runs slower.
const tick = 5 * time.Millisecond

// depart takes a new browser to the provider's form.
func (s *sequence) depart(link string) *trip {
	return s.departIn(s.newBrowser(), link)
}

func (s *sequence) departIn(b *browser, link string) *trip {
	t := &trip{browser: b, ticket: s.add(ticket, "")}
	time.Sleep(tick)
	if t.browser.open(link); t.browser.at("wait") { // the sequences' trips in one round can fill the line
		t.browser.standInLine()
		t.browser.open(link)
	}
	time.Sleep(tick)
	if strings.HasPrefix(t.browser.page.URL, s.Demo.Provider.URL) {
		t.form = t.browser.page.URL
	}
	return t
}

// standInLine reloads the waiting page, for at most a minute.
func (b *browser) standInLine() {
	for began := time.Now(); b.at("wait") && time.Since(began) < time.Minute; {
		time.Sleep(max(b.page.In, time.Second))
		b.open(b.page.Again)
	}
}

// authenticateAt sends the provider's form, and keeps the return. Each time gives another code for the same ticket.
func (s *sequence) authenticateAt(t *trip, with right) bool {
	return s.sendForm(t, strconv.Itoa(s.id), s.values[with])
}

func (s *sequence) sendForm(t *trip, username, password string) bool {
	if t.form == "" {
		return false
	}
	fields := url.Values{"username": {username}, "password": {password}}
	request := httptest.NewRequest(http.MethodPost, t.form, strings.NewReader(fields.Encode()))
	answer := httptest.NewRecorder()
	request.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	s.provider.ServeHTTP(answer, request)
	t.back = answer.Header().Get("Location")
	return t.back != ""
}

// comeBackFrom loads a trip's return, and reports whether that has begun a session.
func (s *sequence) comeBackFrom(t *trip) bool {
	b := t.browser
	if t.back == "" || b.session().n != 0 && b.isSignedIn() {
		return false
	}
	b.rights = []right{customerAccess, atProvider, t.ticket}
	b.open(t.back)
	if !s.beginSession(b) {
		return false
	}
	s.revoke(t.ticket)
	return true
}

func (s *sequence) signInByTrip(with right) (*browser, bool) {
	t := s.depart("/provider")
	if s.authenticateAt(t, with) && s.comeBackFrom(t) {
		return s.resume(), true
	}
	return t.browser, false
}

// travel makes a whole trip.
func (s *sequence) travel(way string) bool {
	switch way {
	case "thief":
		_, ok := s.signIn(stolen)
		return ok
	case "freeze":
		return s.freezeByTrip(s.depart(toFreeze))
	}
	_, ok := s.signIn(s.current[providerPassword])
	return ok
}

const toFreeze = "/provider?to=freeze"

func (s *sequence) freezeByTrip(t *trip) bool {
	if !s.authenticateAt(t, s.current[providerPassword]) {
		return false
	}
	t.browser.open(t.back)
	if t.browser.page.Name == "freeze" {
		t.browser.submit(t.browser.form("freeze"))
	}
	froze := t.browser.at("frozen")
	switch {
	case froze && !s.byProvider:
		s.report(&violation{ruleFreeze, "foreign trip", "a trip freezes a customer who has a password"})
	case !froze && s.byProvider && len(s.blocks) == 0:
		s.report(&violation{ruleFreeze, "trip", "a trip does not freeze the provider's customer"})
	case froze:
		s.addBlock(frozen)
	}
	return froze
}

// keepTrip leaves a browser at the provider's form, or with a return that it has not loaded.
func (s *sequence) keepTrip(way string) bool {
	t := s.depart("/provider")
	s.trips = append(s.trips, t)
	switch way {
	case "completed":
		return s.authenticateAt(t, s.current[providerPassword])
	case "thief":
		return s.authenticateAt(t, stolen)
	}
	return t.form != ""
}

// deliver ends a trip that was kept, and may have been ended before. If its return fails, the browser goes back to the provider's form.
func (s *sequence) deliver(way string) bool {
	if len(s.trips) == 0 {
		return false
	}
	t := s.trips[pick(way, len(s.trips))]
	if way == "elsewhere" {
		s.deliverElsewhere(t)
	}
	return s.comeBackFrom(t) || s.authenticateAt(t, s.current[providerPassword]) && s.comeBackFrom(t)
}

// deliverElsewhere loads a fresh return in a browser without cookies, and in one that is on a trip of its own.
func (s *sequence) deliverElsewhere(t *trip) {
	for _, b := range []*browser{s.newBrowser(), s.depart("/provider").browser} {
		if !s.authenticateAt(t, s.current[providerPassword]) {
			return
		}
		if b.open(t.back); b.at("payments") {
			s.report(&violation{ruleReturn, "browser", "a return signs in another browser"})
		}
	}
}

func (s *sequence) signOut(string) bool {
	b := s.resume()
	if !b.isSignedIn() {
		return false
	}
	b.open("/payments")
	if !b.submit(b.form("sign-out")) {
		return false
	}
	s.revokeAll(session, ticket)
	return true
}

// resetAtProvider replaces the password there. netbank does not learn of it, so sessions and returns stay as they are.
func (s *sequence) resetAtProvider(string) bool {
	s.current[providerPassword] = s.invent(providerPassword)
	return true
}

// bypassProvider tries passwords, a passkey and the resets. It reports whether the customer is the provider's.
func (s *sequence) bypassProvider(string) bool {
	if !s.byProvider {
		return false
	}
	s.signInUnlocked(s.erased)
	s.signInUnlocked(s.newest(password))
	s.signIn(s.newest(passkey))
	s.resetPassword("passkey")
	s.resetPassword("code")
	s.resetWithSupportCode(string(authenticator))
	return true
}

// outlastProvider takes the provider down until the node has noticed, and does something. Sequences take turns, so it befalls only this one.
func (s *sequence) outlastProvider(way string) bool {
	t := s.depart("/provider")
	s.trips = append(s.trips, t)
	s.authenticateAt(t, s.current[providerPassword])
	s.provider.SetDown(true)
	s.comeBackFrom(t)
	s.Await("the node to miss the provider", func() bool { return s.depart("/provider").browser.at("provider") })
	s.bypassProvider("")
	var ok bool
	switch way {
	case "debit":
		ok = s.debit("new")
	case "freeze":
		ok = s.freeze("session")
	default:
		ok = s.pay(way)
	}
	s.provider.SetDown(false)
	s.Await("the node to find the provider", func() bool { return s.depart("/provider").form != "" })
	return ok
}

// blockRecovered notes that a recovery leaves the provider's customer blocked, because the thief may still know the password there.
func (s *sequence) blockRecovered() {
	if !s.byProvider {
		return
	}
	s.recoveredAtProvider = true
	s.addBlock(recovered)
}

// checkUnblockWarns wants a warning when the last block ends, because that may let the thief in again.
func (s *sequence) checkUnblockWarns(said string) {
	if s.byProvider && s.recoveredAtProvider && !strings.Contains(said, "identity provider") {
		s.report(&violation{ruleWayBack, "unblock", "the unblock of a recovered customer does not warn of the password at the provider"})
	}
}

// tryForbiddenWays tries the way to sign in that the customer does not have, and the kept trips that must be void.
func (s *sequence) tryForbiddenWays() {
	if !s.bypassProvider("") {
		s.travel("sign-in")
	}
	for _, t := range s.trips {
		if s.isForbidden(t.ticket) && s.authenticateAt(t, s.current[providerPassword]) {
			s.comeBackFrom(t)
		}
	}
}
