package session

import (
	"fmt"
	"time"

	"github.com/dgraph-io/ristretto/v2"

	"netbank/cluster/journal"
)

// profileLifetime is how long a cached profile is used, and so how late pages see a change that only time makes.
const profileLifetime = time.Minute

// Revised is a Directory that tells when copies of its records are out of date. *cluster.Node is one. With any other
// Directory, a profile may be profileLifetime old, and factors are not cached.
type Revised interface {
	// CustomerRevisions returns the revisions of a customer's record and factors. What is looked up afterwards is right for
	// as long as they stay the same. 0 means that nothing may be cached.
	CustomerRevisions(journal.CustomerID) (record, factors uint64)
	// CachedAccess is Access, and may be a moment older.
	CachedAccess(journal.CustomerID) (journal.Access, bool, error)
}

func (s *Store) cachedAccess(id journal.CustomerID) (access journal.Access, err error) {
	if revised, ok := s.directory.(Revised); ok {
		access, _, err = revised.CachedAccess(id)
	} else {
		access, _, err = s.directory.Access(id)
	}
	if err != nil {
		return access, fmt.Errorf("%w: session in force: %w", ErrUnavailable, err)
	}
	return access, nil
}

// profiles is a cache, and nothing may depend on it. set may do nothing, work late or happen twice, and get may return
// anything that set was ever given. So the result of get is checked before use.
type profiles interface {
	get(journal.CustomerID) (*Profile, bool)
	set(journal.CustomerID, *Profile)
	close()
}

// origin says whose a Profile is, and when it was loaded.
type origin struct {
	customer        journal.CustomerID
	epoch           journal.Epoch
	loaded          journal.Millis
	record, factors uint64 // revisions
}

// serves reports whether a profile of this origin is as good as one that would be loaded now. Its factors need not be.
func (o *origin) serves(now *origin) bool {
	age := now.loaded - o.loaded
	return o.record != 0 && o.record == now.record && o.customer == now.customer && o.epoch == now.epoch &&
		age >= 0 && age < journal.Millis(profileLifetime.Milliseconds())
}

func (s *Store) originNow(customer journal.CustomerID, epoch journal.Epoch, now time.Time) origin {
	o := origin{customer: customer, epoch: epoch, loaded: journal.MillisOf(now), record: 1}
	if revised, ok := s.directory.(Revised); ok {
		o.record, o.factors = revised.CustomerRevisions(customer)
	}
	return o
}

// profile returns a customer's profile, from the cache or the directory. The caller has checked that the epoch is in
// force.
func (s *Store) profile(customer journal.CustomerID, epoch journal.Epoch, now time.Time) (*Profile, error) {
	wanted := s.originNow(customer, epoch, now)
	if cached, ok := s.profiles.get(customer); ok && cached.origin.serves(&wanted) {
		s.metrics.hits.Inc()
		return cached, nil
	}
	s.metrics.misses.Inc()
	return s.load(wanted)
}

// Factors returns the customer's present second factors. Requests share their slices, which must not be changed.
func (s *Store) Factors(session *Session) (Factors, error) {
	wanted := s.originNow(session.Customer, session.Epoch, s.clock())
	p := session.Profile
	if p != nil && wanted.factors != 0 && p.origin.factors == wanted.factors && p.origin.serves(&wanted) {
		s.metrics.hits.Inc()
		return p.factors, p.factorsErr
	}
	s.metrics.misses.Inc()
	if wanted.factors == 0 {
		record, err := s.customer(session.Customer)
		if err != nil {
			return Factors{}, err
		}
		return s.factorsOf(&record)
	}
	p, err := s.load(wanted)
	if err != nil {
		return Factors{}, err
	}
	return p.factors, p.factorsErr
}

// load looks a profile up, and offers it to the cache. Its revisions were taken before, so a change in between voids it.
func (s *Store) load(o origin) (*Profile, error) {
	c, err := s.customer(o.customer)
	if err != nil {
		return nil, err
	}
	// An import may have given the id to another person since the caller has looked.
	access, err := s.cachedAccess(o.customer)
	if err != nil {
		return nil, err
	}
	if !access.Epoch.SamePerson(o.epoch) {
		return nil, ErrReplaced
	}
	p := new(profileOf(&c))
	p.origin = o
	if o.factors != 0 {
		p.factors, p.factorsErr = s.factorsOf(&c)
	}
	if o.record != 0 {
		s.profiles.set(o.customer, p)
	}
	return p, nil
}

// profileOf copies what pages show, and never a sealed secret.
func profileOf(c *journal.Customer) Profile {
	return Profile{
		Username:        c.Username,
		Name:            c.Name,
		ReservedMessage: c.ReservedMessage,
		Tier:            uint8(min(c.Tier, 255)),
		Accounts:        c.Accounts,
		Locale:          c.Locale,
		PasswordChanged: c.PasswordChanged,
		ByProvider:      c.ByProvider,
		password:        tagOfPassword(c),
	}
}

// ristrettoProfiles keeps profiles in ristretto. Each profile has cost 1.
type ristrettoProfiles struct {
	cache *ristretto.Cache[uint64, *Profile]
}

func newCachedProfiles(entries int64) (profiles, error) {
	cache, err := ristretto.NewCache(&ristretto.Config[uint64, *Profile]{
		NumCounters:        10 * entries,
		MaxCost:            entries,
		BufferItems:        64,
		IgnoreInternalCost: true,
	})
	if err != nil {
		return nil, fmt.Errorf("session: cache: %w", err)
	}
	return ristrettoProfiles{cache}, nil
}

func (r ristrettoProfiles) get(id journal.CustomerID) (*Profile, bool) {
	return r.cache.Get(uint64(id))
}

func (r ristrettoProfiles) set(id journal.CustomerID, p *Profile) {
	r.cache.SetWithTTL(uint64(id), p, 1, profileLifetime)
}

func (r ristrettoProfiles) close() { r.cache.Close() }
