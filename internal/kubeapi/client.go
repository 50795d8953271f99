// Package kubeapi calls Kubernetes's API server with a pod's service account. netbank makes only a handful of calls, for which client-go
// would double the size of the program.
package kubeapi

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
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"netbank/internal/dialer"
	"netbank/internal/secretfile"
)

const (
	// AnswerMax is the greatest size of an answer.
	AnswerMax = 4 << 20
	// AccountDir is where a pod finds its service account.
	AccountDir  = "/var/run/secrets/kubernetes.io/serviceaccount"
	dialTimeout = 5 * time.Second
)

// Errors of New.
var (
	ErrNoServer    = errors.New("the API server is not known, because this is not a pod (KUBERNETES_SERVICE_HOST is not set)")
	ErrNoNamespace = errors.New("the namespace is not known")
)

// ErrTooLong means that an answer has more than AnswerMax bytes.
var ErrTooLong = fmt.Errorf("the API server answers with more than %d bytes", AnswerMax)

// TokenError means that the service account's token cannot be read.
type TokenError struct{ error }

// BodyError means that the server has stopped in the middle of its answer.
type BodyError struct{ error }

// StatusError is an unsuccessful answer.
type StatusError struct {
	Code    int
	Message string
}

func (e *StatusError) Error() string { return fmt.Sprintf("%d: %.500s", e.Code, e.Message) }

// name matches RFC 1123, as the API checks it.
var name = regexp.MustCompile(`^[a-z0-9]([-a-z0-9.]{0,251}[a-z0-9])?$`)

// IsName reports whether an object can have this name. Such a name is safe in a URL.
func IsName(text string) bool { return name.MatchString(text) }

// Config says how to reach the API server. Empty fields take the values that a pod has.
type Config struct {
	Namespace string
	Server    string // https://HOST:PORT
	Dir       string // contains token, ca.crt and namespace
}

// Client is safe for concurrent use.
type Client struct {
	Config
	HTTP *http.Client
}

// New creates a client. It does not contact the API server yet.
func New(c Config) (*Client, error) {
	c.Dir = cmp.Or(c.Dir, AccountDir)
	if c.Server == "" {
		host, port := os.Getenv("KUBERNETES_SERVICE_HOST"), os.Getenv("KUBERNETES_SERVICE_PORT")
		if host == "" || port == "" {
			return nil, ErrNoServer
		}
		c.Server = "https://" + net.JoinHostPort(host, port)
	}
	server, err := url.Parse(c.Server)
	if err != nil || server.Scheme != "https" || server.Host == "" || strings.Trim(server.Path, "/") != "" || server.RawQuery != "" || server.User != nil {
		return nil, fmt.Errorf("the API server is %.200q; write https://HOST:PORT", c.Server)
	}
	c.Server = "https://" + server.Host
	if c.Namespace == "" {
		text, err := os.ReadFile(filepath.Join(c.Dir, "namespace"))
		if err != nil {
			return nil, fmt.Errorf("%w: %w", ErrNoNamespace, err)
		}
		c.Namespace = strings.TrimSpace(string(text))
	}
	if !IsName(c.Namespace) {
		return nil, fmt.Errorf("the namespace is %.80q; it can have only lower-case letters, digits and dashes", c.Namespace)
	}
	authority := filepath.Join(c.Dir, "ca.crt")
	text, err := os.ReadFile(authority)
	if err != nil {
		return nil, fmt.Errorf("the certificate authority of the API server: %w", err)
	}
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(text) {
		return nil, fmt.Errorf("%s contains no certificate in PEM form", authority)
	}
	return &Client{Config: c, HTTP: &http.Client{
		// Following a redirect would send the token to another server.
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		Transport: &http.Transport{
			DialContext:         (&dialer.Dialer{Net: net.Dialer{Timeout: dialTimeout}}).DialContext,
			TLSClientConfig:     &tls.Config{RootCAs: pool, MinVersion: tls.VersionTLS12},
			TLSHandshakeTimeout: dialTimeout, MaxIdleConnsPerHost: 1, IdleConnTimeout: time.Minute,
		},
	}}, nil
}

// Call makes one request, and returns the answer. The body is JSON, and that of a PATCH is a merge patch.
// It reads the token each time, because kubelet replaces it about every hour.
func (c *Client) Call(ctx context.Context, method, path string, body []byte) ([]byte, error) {
	token, err := secretfile.Text(filepath.Join(c.Dir, "token"))
	if err != nil {
		return nil, TokenError{err}
	}
	req, err := http.NewRequestWithContext(ctx, method, c.Server+path, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	req.Header.Set("Authorization", "Bearer "+strings.TrimSpace(string(token)))
	req.Header.Set("Accept", "application/json")
	if method == http.MethodPatch {
		req.Header.Set("Content-Type", "application/merge-patch+json")
	} else if body != nil {
		req.Header.Set("Content-Type", "application/json")
	}
	resp, err := c.HTTP.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(io.LimitReader(resp.Body, AnswerMax+1))
	switch {
	case err != nil:
		return nil, BodyError{err}
	case len(text) > AnswerMax:
		return nil, ErrTooLong
	case resp.StatusCode/100 != 2:
		var status struct {
			Message string `json:"message"`
		}
		_ = json.Unmarshal(text, &status) // a proxy's answer is plain text
		return nil, &StatusError{resp.StatusCode, cmp.Or(status.Message, string(text))}
	}
	return text, nil
}
