package lab

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"strconv"
	"strings"
	"time"

	"netbank/frontend/ops"
	"netbank/internal/agent/config"
	"netbank/internal/exit"
	"netbank/internal/lab/harness"
	"netbank/internal/lab/provider"
	"netbank/internal/oidc"
)

// The values of Dev.SignIn, which are those of an import's field signIn.
const (
	SignInPassword = "password"
	SignInProvider = "provider"
)

const (
	providerClient      = "netbank"
	providerClaim       = "customer_id"
	providerSecret      = "provider.secret" // in the demo's data directory
	providerCapacityMax = 10_000
	// SimulationPath is where the command provider takes a Simulation, by PUT.
	SimulationPath = "/simulation"
)

// Provider is the command that runs the simulated identity provider.
type Provider struct {
	Addr        string            `help:"Loopback address to listen on. The issuer is http:// and this address." default:"127.0.0.1:8086"`
	CustomerURL string            `name:"customer-url" help:"The bank's customer-url, to which browsers return." required:"" placeholder:"URL"`
	SecretFile  string            `help:"File with the client's secret. It is created if it does not exist." required:"" type:"path" placeholder:"FILE"`
	User        map[string]uint64 `help:"A user name, and the id of the imported customer for whom it stands. Can be repeated." placeholder:"NAME=ID"`
	Capacity    int               `help:"Sign-ins a second; further ones wait. 0: no limit."`
	Demo        bool              `help:"The users are the demo's customers." hidden:""`
}

// Simulation changes a running provider. What is nil stays as it is.
type Simulation struct {
	Capacity *uint32 `json:"capacity,omitempty"`
	Down     *bool   `json:"down,omitempty"`
}

// Help is what `netbank-lab provider --help` says first.
func (*Provider) Help() string {
	return `Examples:
  netbank-lab provider --customer-url https://localhost:8080 --secret-file bank/provider.secret --user anna=7
  curl -X PUT -d '{"down":true}' http://127.0.0.1:8086` + SimulationPath + `    # or {"capacity":5}

It prints the settings that each node needs. Every user has the password ` + Password + `, so never use it with real customers.`
}

// Run serves until it is interrupted.
func (p *Provider) Run() error {
	if err := p.check(); err != nil {
		return exit.Usage("%w", err)
	}
	simulated, err := p.Open()
	if err != nil {
		return exit.Usage("--secret-file: %w", err)
	}
	l, err := net.Listen("tcp", p.Addr)
	if err != nil {
		return &exit.Error{Code: exit.CodeAddress, Err: fmt.Errorf("cannot listen on %s: %w; choose another --addr", p.Addr, rootCause(err))}
	}
	ctx, cancel := harness.Interruptible()
	defer cancel()
	server := &http.Server{Handler: withSimulation(simulated), ReadHeaderTimeout: time.Minute}
	context.AfterFunc(ctx, func() { server.Close() })
	fmt.Printf("A simulated identity provider is running. Every user has the password %s.\nAdd these settings to each node's file, and restart the nodes:\n\n", Password)
	for _, s := range p.settings() {
		fmt.Printf("%s: %q\n", s.name, s.value)
	}
	fmt.Println("\nThen import the users' customers with \"signIn\":\"provider\".")
	if err := server.Serve(l); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}

func (p *Provider) check() error {
	bank, err := url.Parse(p.CustomerURL)
	switch {
	case !onLoopback(p.Addr):
		return fmt.Errorf("--addr is %q; write a loopback address with its port, such as 127.0.0.1:8086", p.Addr)
	case err != nil || bank.Host == "":
		return fmt.Errorf("--customer-url is %q; write it as the bank's setting has it, such as https://localhost:8080", p.CustomerURL)
	case p.Capacity < 0 || p.Capacity > providerCapacityMax:
		return fmt.Errorf("--capacity is %d; it must be 0 to %d", p.Capacity, providerCapacityMax)
	case len(p.User) == 0 && !p.Demo:
		return errors.New("nobody could sign in; give --user NAME=ID, with the id of an imported customer")
	}
	return nil
}

func onLoopback(addr string) bool {
	at, err := netip.ParseAddrPort(strings.Replace(addr, "localhost:", "127.0.0.1:", 1))
	return err == nil && at.Addr().IsLoopback() && at.Port() != 0
}

// URL returns the issuer.
func (p *Provider) URL() string { return "http://" + p.Addr }

type setting struct{ name, value string }

// settings returns what a node needs to use this provider.
func (p *Provider) settings() []setting {
	return []setting{{"oidc-issuer", p.URL()}, {"oidc-client-id", providerClient}, {"oidc-secret-file", p.SecretFile}, {"oidc-customer-claim", providerClaim}}
}

// Open returns the provider, which the caller serves at Addr.
func (p *Provider) Open() (*provider.Provider, error) {
	if err := config.EnsureToken(p.SecretFile); err != nil {
		return nil, err
	}
	secret, err := config.ReadToken(p.SecretFile)
	if err != nil {
		return nil, err
	}
	bank := strings.TrimSuffix(p.CustomerURL, "/")
	return provider.New(provider.Config{
		Issuer: p.URL(), ClientID: providerClient, ClientSecret: secret, Claim: providerClaim, Capacity: float64(p.Capacity),
		ReturnURL: bank + oidc.ReturnPath, SignedOutURL: bank + oidc.SignedOutPath, Authenticate: p.authenticate,
	}), nil
}

func (p *Provider) authenticate(username, password string) (uint64, bool) {
	id, known := p.User[username]
	if p.Demo {
		id, known = numberOf(username)
	}
	return id, known && password == Password
}

func withSimulation(simulated *provider.Provider) http.Handler {
	mux := http.NewServeMux()
	mux.Handle("/", simulated)
	mux.HandleFunc("PUT "+SimulationPath, func(w http.ResponseWriter, r *http.Request) {
		var s Simulation
		body := json.NewDecoder(http.MaxBytesReader(w, r.Body, 1<<10))
		body.DisallowUnknownFields()
		if body.Decode(&s) != nil {
			http.Error(w, `put {"down":true}, {"down":false} or {"capacity":20}`, http.StatusBadRequest)
			return
		}
		if s.Capacity != nil {
			simulated.SetCapacity(float64(*s.Capacity))
		}
		if s.Down != nil {
			simulated.SetDown(*s.Down)
		}
	})
	return mux
}

// HasProvider reports whether the demo's customers sign in at the simulated identity provider.
func (d *Dev) HasProvider() bool { return d.SignIn == SignInProvider }

// Provider returns the demo's identity provider.
func (d *Dev) Provider() *Provider {
	return &Provider{Addr: d.ProviderAddr, CustomerURL: d.customerURL(d.CustomerAddr), SecretFile: d.path(providerSecret), Capacity: d.ProviderCapacity, Demo: true}
}

// Args returns the command line of the demo's provider.
func (p *Provider) Args() []string {
	return []string{"provider", "--demo", "--addr", p.Addr, "--customer-url", p.CustomerURL, "--secret-file", p.SecretFile, "--capacity", strconv.Itoa(p.Capacity)}
}

// ReadyURL answers 200 while the provider is up.
func (p *Provider) ReadyURL() string { return p.URL() + provider.DiscoveryPath }

func (d *Dev) checkProvider() error {
	switch {
	case !d.HasProvider():
	case !onLoopback(d.ProviderAddr):
		return fmt.Errorf("--provider-addr is %q; write a loopback address with its port, such as 127.0.0.1:8086", d.ProviderAddr)
	case d.ProviderCapacity < 1 || d.ProviderCapacity > providerCapacityMax:
		return fmt.Errorf("--provider-capacity is %d; it must be 1 to %d", d.ProviderCapacity, providerCapacityMax)
	}
	return nil
}

// providerRate returns what the policy is to state; 0: nothing.
func (d *Dev) providerRate() int {
	if !d.HasProvider() || d.ProviderUnstated {
		return 0
	}
	return d.ProviderCapacity
}

// demoPolicy is what the demo states in the bank's policy. A policy also stores the seats, which then override --core-seats.
type demoPolicy struct {
	ProviderRate int `json:"providerRate,omitempty"`
	Seats        int `json:"seats,omitempty"` // 0: derived
}

// fixedSeats is --core-seats of a bank that neither derives its seats nor is given any.
const fixedSeats = 64

// policyAfter returns what the demo is to state, given what an earlier start has stated. Only a provider's rate makes it begin.
func (d *Dev) policyAfter(stated demoPolicy) demoPolicy {
	switch {
	case d.providerRate() == 0 && stated == demoPolicy{}:
		return stated
	case d.CoreFixed || d.Admission == "off":
		return demoPolicy{ProviderRate: d.providerRate(), Seats: cmp.Or(d.CoreSeats, fixedSeats)}
	}
	return demoPolicy{ProviderRate: d.providerRate(), Seats: d.CoreSeats}
}

// statePolicy changes the bank's policy. Like SetLimits, it waits until a new cluster accepts that.
func (d *Dev) statePolicy(ctx context.Context, want demoPolicy) error {
	token, err := d.OperatorToken()
	if err != nil {
		return err
	}
	at := harness.Client{URL: "http://" + d.OperatorAddr, Token: token, Transport: d.Transport}
	ctx, cancel := context.WithTimeout(ctx, harness.ReadyLimit)
	defer cancel()
	if harness.Poll(ctx, func() (bool, error) {
		var now ops.Policy
		if err = at.Get(ctx, "/api/v1/policy", &now); err == nil && (now.ProviderRate != want.ProviderRate || now.Seats != want.Seats) {
			err = at.Call(ctx, http.MethodPost, "/api/v1/policy", &ops.PolicyRequest{
				Fence: now.Version, Shares: now.Shares, Weights: now.Weights, Seats: want.Seats, Closed: now.Closed, ProviderRate: &want.ProviderRate, Reason: "demo data",
			}, nil)
		}
		return err == nil, nil
	}) != nil {
		return fmt.Errorf("lab: stating the provider's rate and the seats: %w", cmp.Or(err, ctx.Err()))
	}
	return nil
}

// aboutSignIn returns what the welcome text says about signing in, and lists as simulated for it.
func (d *Dev) aboutSignIn(first, second string) (how, simulated string) {
	if !d.HasProvider() {
		return fmt.Sprintf("%s or %s, password %s", first, second, Password), ""
	}
	return fmt.Sprintf(`%s at the sign-in service, password %s
    or, with the bank's form,   %s, with the same password
    Simulated identity provider %s, %d sign-ins a second`, first, Password, second, d.Provider().URL(), d.ProviderCapacity), "the identity provider,\n  "
}
