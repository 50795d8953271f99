package commands

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"strings"
	"sync"
	"time"
	"unicode"

	"github.com/alecthomas/kong"

	"netbank/frontend/ops"
	"netbank/internal/agent/config"
	"netbank/internal/cli"
	"netbank/internal/dialer"
	"netbank/internal/exit"
	"netbank/internal/secretfile"
)

// Exit codes of the operator's commands, in addition to those of package bank.
const (
	exitUnreachable = 69 // EX_UNAVAILABLE: the node does not answer
	exitNotNow      = 75 // EX_TEMPFAIL: the node is not ready, does not lead, or does not know the outcome yet
	exitDenied      = 77 // EX_NOPERM: the token or the certificate was refused
)

// Dial connects to an operator port; nil means TCP.
type Dial func(ctx context.Context, network, addr string) (net.Conn, error)

// operator has the flags with which a command reaches a node.
type operator struct {
	Operator          string `help:"URL of any node's operator port. Of several, separated by commas, the first that answers is used." group:"Connection to the node:" default:"http://127.0.0.1:9090" env:"NETBANK_OPERATOR"`
	OperatorTokenFile string `help:"File with your personal token, or the shared operator token. Over https it is needed only if the node also asks for a token." group:"Connection to the node:" type:"path" env:"NETBANK_OPERATOR_TOKEN_FILE"`
	OperatorCA        string `name:"operator-ca" help:"For https: certificate authority that signed the node's certificate (PEM file)." group:"Connection to the node:" type:"path" env:"NETBANK_OPERATOR_CA"`
	OperatorCert      string `help:"For https: your client certificate (PEM file)." group:"Connection to the node:" type:"path" env:"NETBANK_OPERATOR_CERT"`
	OperatorKey       string `help:"For https: private key of --operator-cert (PEM file)." group:"Connection to the node:" type:"path" env:"NETBANK_OPERATOR_KEY"`

	dial   Dial
	chosen int              // position in Operator of the node that was used last
	stale  func(why string) // is told when another node has answered a read in place of the leader; may be nil
}

// AfterApply is called by kong. It makes the command say once that an answer is not the leader's.
func (o *operator) AfterApply(t *terminal) error {
	o.dial = t.dial
	var once sync.Once
	o.stale = func(why string) {
		once.Do(func() { fmt.Fprintf(t.err, "netbank: this answer may be out of date: %.1000s\n", why) })
	}
	return nil
}

// command prints a suggested command. It adds the connection flags of the present command, so that the suggestion works
// as printed.
func (o *operator) command(t *terminal, text string) {
	path := func(env string) string { return kong.ExpandPath(os.Getenv(env)) }
	for _, flag := range []struct{ name, value, usual string }{
		{"--operator", o.Operator, cmp.Or(os.Getenv("NETBANK_OPERATOR"), "http://127.0.0.1:9090")},
		{"--operator-token-file", o.OperatorTokenFile, path("NETBANK_OPERATOR_TOKEN_FILE")},
		{"--operator-ca", o.OperatorCA, path("NETBANK_OPERATOR_CA")},
		{"--operator-cert", o.OperatorCert, path("NETBANK_OPERATOR_CERT")},
		{"--operator-key", o.OperatorKey, path("NETBANK_OPERATOR_KEY")},
	} {
		if flag.value != "" && flag.value != flag.usual {
			text += " " + flag.name + " " + cli.Quoted(flag.value)
		}
	}
	t.say("    %s", text)
}

const (
	importTimeout  = 10 * time.Minute // without any news of an import
	changeTimeout  = time.Minute      // a node gives up earlier, and says so
	answerBytesMax = 32 << 20         // 10,000 disagreements with the longest reasons
)

// readTimeout bounds all other questions. A node answers them within seconds, unless its process or its machine hangs.
var readTimeout = 15 * time.Second

// client returns an HTTP client for one operator port, and the port's URL.
func (o *operator) client(address string) (*http.Client, *url.URL, error) {
	base, err := url.Parse(strings.TrimSuffix(address, "/"))
	if err != nil || base.Host == "" || base.Path != "" || base.RawQuery != "" || base.User != nil {
		return nil, nil, usage("--operator is %.200q; write http://127.0.0.1:9090 or https://HOST:PORT", address)
	}
	// A redirect would send the token to another host.
	client := &http.Client{CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	dial := o.dial
	if dial == nil {
		dial = dialer.DialContext
	}
	switch base.Scheme {
	case "http":
		if !onLoopback(base.String()) {
			return nil, nil, usage("--operator is %s: http would send the token unencrypted; use https with --operator-ca, --operator-cert and --operator-key, or an SSH tunnel to loopback", address)
		}
		client.Transport = &http.Transport{DialContext: dial}
		return client, base, nil
	case "https":
		config, err := o.tls()
		client.Transport = &http.Transport{DialContext: dial, TLSClientConfig: config}
		return client, base, err
	}
	return nil, nil, usage("--operator is %.200q; it must begin with http:// or https://", address)
}

func (o *operator) tls() (*tls.Config, error) {
	if o.OperatorCA == "" || o.OperatorCert == "" || o.OperatorKey == "" {
		return nil, usage("--operator is %s: https needs --operator-ca, --operator-cert and --operator-key, because the node asks for a client certificate", o.Operator)
	}
	text, err := secretfile.Text(o.OperatorCA)
	if err != nil {
		return nil, usage("--operator-ca: %w", err)
	}
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(text) {
		return nil, usage("--operator-ca: %s holds no certificate in PEM form", o.OperatorCA)
	}
	pair, err := secretfile.KeyPair(o.OperatorCert, o.OperatorKey)
	if err != nil {
		return nil, usage("--operator-cert and --operator-key: %w", err)
	}
	return &tls.Config{RootCAs: pool, Certificates: []tls.Certificate{pair}, MinVersion: tls.VersionTLS13}, nil
}

// send makes a request, with the token if there is one. The caller closes the response body.
func (o *operator) send(ctx context.Context, method, path string, body io.Reader) (*http.Response, error) {
	node, err := o.choose(ctx)
	if err != nil {
		return nil, err
	}
	return o.sendTo(ctx, node, method, path, body)
}

func (o *operator) sendTo(ctx context.Context, node endpoint, method, path string, body io.Reader) (*http.Response, error) {
	req, err := http.NewRequestWithContext(ctx, method, node.base.String()+path, body)
	if err != nil {
		return nil, usage("--operator %q: %w", o.Operator, err)
	}
	if err := o.authorize(req); err != nil {
		return nil, err
	}
	resp, err := node.client.Do(req)
	if err != nil {
		return nil, connectionError(err)
	}
	if why := resp.Header.Get(ops.HeaderStale); why != "" && o.stale != nil && resp.StatusCode == http.StatusOK && method == http.MethodGet {
		o.stale(why)
	}
	return resp, nil
}

// authorize adds the token to a request, if there is one.
func (o *operator) authorize(req *http.Request) error {
	switch {
	case o.OperatorTokenFile != "":
		token, err := config.ReadToken(o.OperatorTokenFile)
		if strings.ContainsFunc(token, unicode.IsControl) {
			err = secretfile.NoSecret(o.OperatorTokenFile)
		}
		if err != nil {
			return usage("--operator-token-file: %w", err)
		}
		req.Header.Set("Authorization", "Bearer "+token)
	case req.URL.Scheme == "http":
		return usage("--operator-token-file is missing; name the token file that the node was started with")
	}
	return nil
}

// connectionError says why a node has not answered, and what to do.
func connectionError(err error) error {
	if request, ok := errors.AsType[*url.Error](err); ok {
		err = dialer.Default.Explain(request.URL, err)
	}
	var untrusted *tls.CertificateVerificationError
	switch {
	case dialer.LookupFailed(err):
		return &exit.Error{Code: exitUnreachable, Err: fmt.Errorf("the node's name cannot be looked up; check --operator and this machine's name servers: %w", err)}
	case errors.As(err, &untrusted):
		return &exit.Error{Code: exitDenied, Err: fmt.Errorf("%s: %w", whyUntrusted(err), err)}
	case strings.Contains(err.Error(), "remote error: tls:"):
		return &exit.Error{Code: exitDenied, Err: fmt.Errorf("the node refused the client certificate in --operator-cert; use one that its --operator-ca has signed and that has not expired: %w", err)}
	}
	return &exit.Error{Code: exitUnreachable, Err: fmt.Errorf("the node does not answer; check that it is running and that --operator is right: %w", err)}
}

// whyUntrusted says why a node's certificate is not accepted, and what to do.
func whyUntrusted(err error) string {
	var invalid x509.CertificateInvalidError
	var name x509.HostnameError
	switch {
	case errors.As(err, &invalid) && invalid.Reason == x509.Expired:
		return "the certificate of the node's operator port has expired, or a clock is wrong; give the node a new one, which it uses within seconds"
	case errors.As(err, &name):
		return "the node's certificate is not for the address in --operator; use an address that it names"
	}
	return "the node's certificate was not signed by the authority in --operator-ca; check --operator and --operator-ca"
}

// call makes a request and returns its short answer.
func (o *operator) call(method, path string, body io.Reader) ([]byte, error) {
	limit := readTimeout
	if method == http.MethodPost {
		limit = changeTimeout
	}
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	return o.ask(ctx, method, path, body)
}

func (o *operator) ask(ctx context.Context, method, path string, body io.Reader) ([]byte, error) {
	return successOf(o.send(ctx, method, path, body))
}

// successOf returns the body of an answer with the status 200, and otherwise an error.
func successOf(resp *http.Response, err error) ([]byte, error) {
	if err != nil {
		return nil, err
	}
	text, err := answerOf(resp, answerBytesMax)
	if err == nil && resp.StatusCode != http.StatusOK {
		return nil, refusalOf(resp.StatusCode, text)
	}
	return text, err
}

// answerOf reads and closes the body of an answer.
func answerOf(resp *http.Response, bytesMax int64) ([]byte, error) {
	defer resp.Body.Close()
	text, err := io.ReadAll(io.LimitReader(resp.Body, bytesMax))
	if err != nil {
		return nil, &exit.Error{Code: exitUnreachable, Err: fmt.Errorf("the node stopped in the middle of its answer; repeat the command: %w", err)}
	}
	return text, nil
}

// post sends a JSON object and decodes the answer.
func (o *operator) post(path string, body, into any) error {
	text, err := json.Marshal(body)
	if err != nil {
		return err
	}
	if text, err = o.call(http.MethodPost, path, bytes.NewReader(text)); err != nil {
		return err
	}
	return decodeAnswer(text, into)
}

func decodeAnswer(text []byte, into any) error {
	if err := json.Unmarshal(text, into); err != nil {
		return fmt.Errorf("the node's answer cannot be read; use the netbank version that the node runs: %w", err)
	}
	return nil
}

// refusalOf converts an error answer to one line with its remedy, and to an exit code.
func refusalOf(status int, text []byte) error {
	var p struct {
		Code, Detail, Remedy, Operator string
		Leader                         uint32
	}
	line := fmt.Errorf("the node answered with HTTP status %d: %.500q", status, strings.TrimSpace(string(text)))
	switch {
	case json.Unmarshal(text, &p) == nil && p.Detail != "":
		line = fmt.Errorf("%s; %s", p.Detail, p.Remedy)
	case status == http.StatusNotFound:
		line = errors.New("--operator is not the address of an operator port, or the node runs an older version of netbank, which does not know this command; check the port, or ask a node that is upgraded")
	}
	if p.Operator != "" {
		line = &notLeaderError{err: fmt.Errorf("%s", p.Detail), node: p.Leader, operator: p.Operator}
	}
	switch {
	case status == http.StatusUnauthorized || status == http.StatusForbidden:
		return &exit.Error{Code: exitDenied, Err: line}
	case p.Code == "invalid":
		return &exit.Error{Code: exit.CodeUsage, Err: line}
	case p.Code == "not-leader", status == http.StatusServiceUnavailable, status == http.StatusGatewayTimeout:
		return &exit.Error{Code: exitNotNow, Err: line}
	}
	return line
}

// notLeaderError is the answer of a node that names another node, which can run the command. The program does not follow by
// itself: a node must not decide where the token is sent, and a loopback address belongs to another machine.
type notLeaderError struct {
	err      error
	node     uint32
	operator string
}

func (e *notLeaderError) Error() string {
	return fmt.Sprintf("%v; ask node %d with --operator %s", e.err, e.node, e.operator)
}

// Unwrap returns the error of the node that was asked.
func (e *notLeaderError) Unwrap() error { return e.err }

// retryCommand returns the command line that asks the other node.
func (e *notLeaderError) retryCommand(args []string) string {
	words := []string{"netbank"}
	for i := 0; i < len(args); i++ {
		switch {
		case args[i] == "--operator":
			i++
		case strings.HasPrefix(args[i], "--operator="):
		default:
			words = append(words, cli.Quoted(args[i]))
		}
	}
	return strings.Join(append(words, "--operator", e.operator), " ")
}

// onLoopback reports whether an operator port can be reached only from its own machine.
func onLoopback(operator string) bool {
	u, err := url.Parse(operator)
	return err == nil && config.OnLoopback(u.Hostname())
}
