package staging

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"net"
	"net/http"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"netbank/internal/exit"
	"netbank/internal/lab"
	"netbank/internal/lab/harness"
	"netbank/internal/secretfile"
)

// operatorFlags count only without a folder or on request, because the environment may lead to another bank than the folder's.
type operatorFlags struct {
	Operator          string `help:"URLs of the coordinators' operator ports, separated by commas. With a folder, this and the next four need --other-operator." env:"NETBANK_OPERATOR" group:"Any other bank:" placeholder:"URL"`
	OperatorTokenFile string `help:"File with an operator's token." type:"path" env:"NETBANK_OPERATOR_TOKEN_FILE" group:"Any other bank:"`
	OperatorCA        string `name:"operator-ca" help:"Authority that signs the certificate of the operator port (PEM file)." type:"path" env:"NETBANK_OPERATOR_CA" group:"Any other bank:"`
	OperatorCert      string `help:"An operator's client certificate (PEM file)." type:"path" env:"NETBANK_OPERATOR_CERT" group:"Any other bank:"`
	OperatorKey       string `help:"Private key of --operator-cert (PEM file)." type:"path" env:"NETBANK_OPERATOR_KEY" group:"Any other bank:"`
	OtherOperator     bool   `help:"Use --operator instead of the ports in the folder of 'netbank init', as for a bank in Kubernetes." group:"Any other bank:"`
}

const (
	callsAtOnce     = 8 // while enrolling and cleaning up
	operatorTimeout = time.Minute
)

func (s *staging) operatorPorts() (ports []harness.Client, err error) {
	f := s.flags.operatorFlags
	if d := s.target.demo; d != nil {
		f = operatorFlags{Operator: d.Operator.URL, OperatorTokenFile: d.Path(d.Operator.TokenFile)}
	} else if bank := s.target.initialised; bank != nil && !f.OtherOperator {
		env := map[string]string{}
		for _, variable := range bank.OperatorEnv(s.flags.Dir) {
			name, value, _ := strings.Cut(variable, "=")
			env[name] = value
		}
		f = operatorFlags{
			Operator: env["NETBANK_OPERATOR"], OperatorTokenFile: env["NETBANK_OPERATOR_TOKEN_FILE"],
			OperatorCA: env["NETBANK_OPERATOR_CA"], OperatorCert: env["NETBANK_OPERATOR_CERT"], OperatorKey: env["NETBANK_OPERATOR_KEY"],
		}
	}
	if f.Operator == "" {
		return nil, exit.Usage("--operator is missing; without a folder, or with --other-operator, give the operator port and its credentials as for `netbank status`")
	}
	transport := &http.Transport{MaxIdleConnsPerHost: callsAtOnce, DialContext: (&net.Dialer{Timeout: dialLimit}).DialContext}
	if strings.HasPrefix(f.Operator, "https:") {
		if transport.TLSClientConfig, err = lab.MutualTLS(f.OperatorCA, f.OperatorCert, f.OperatorKey); err != nil {
			return nil, exit.Usage("--operator-ca, --operator-cert and --operator-key: %w", err)
		}
	}
	var token []byte
	if f.OperatorTokenFile != "" {
		if token, err = secretfile.Text(f.OperatorTokenFile); err != nil {
			return nil, exit.Usage("%w", err)
		}
	}
	for address := range strings.SplitSeq(f.Operator, ",") {
		ports = append(ports, harness.Client{URL: strings.Trim(address, " /"), Token: string(bytes.TrimSpace(token)), Timeout: operatorTimeout, Transport: transport})
	}
	return ports, nil
}

// call makes a request of the operator API that is safe to repeat. While it fails for a time, it tries the nodes in turn.
func (s *staging) call(ctx context.Context, method, path string, body []byte) (answer []byte, err error) {
	err = s.flags.persist(func() (err error) {
		chosen := s.chosen.Load()
		port := s.operators[chosen]
		answer, err = port.Send(ctx, method, "/api/v1/"+path, "application/json", bytes.NewReader(body))
		if status := statusOf(err); err == nil || ctx.Err() != nil || status > 0 && status < http.StatusInternalServerError {
			return err
		}
		s.chosen.CompareAndSwap(chosen, (chosen+1)%int32(len(s.operators)))
		return notYet{err}
	})
	return answer, err
}

// statusOf returns the HTTP status of a refusal, or 0.
func statusOf(err error) int {
	if refusal, ok := errors.AsType[*harness.StatusError](err); ok {
		return refusal.Status
	}
	return 0
}

func fetch[T any](ctx context.Context, s *staging, path string) (value T, err error) {
	answer, err := s.call(ctx, http.MethodGet, path, nil)
	if err == nil {
		err = json.Unmarshal(answer, &value)
	}
	return value, err
}

// post is not interrupted once it has begun: the bank might else commit the change after the clean-up.
func post[T any](ctx context.Context, s *staging, path string, lines ...T) ([]byte, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	return s.call(context.WithoutCancel(ctx), http.MethodPost, path, jsonLines(lines).Bytes())
}

func jsonLines[T any](lines []T) *bytes.Buffer {
	text := new(bytes.Buffer)
	for _, line := range lines {
		_ = json.NewEncoder(text).Encode(line) // plain records
	}
	return text
}

// inParallel calls do with 0 to n-1, callsAtOnce at a time, until one fails.
func inParallel(ctx context.Context, n int, do func(i int) error) error {
	group, running := errgroup.WithContext(ctx)
	group.SetLimit(callsAtOnce)
	for i := 0; i < n && running.Err() == nil; i++ {
		group.Go(func() error { return do(i) })
	}
	return cmp.Or(group.Wait(), ctx.Err())
}
