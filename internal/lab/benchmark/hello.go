package benchmark

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"net/http/pprof"
	"time"

	"github.com/valyala/fasthttp"

	"netbank/internal/lab"
	"netbank/internal/lab/harness"
)

// Hello runs the minimal HTTP server with which a bank is compared.
type Hello struct {
	Addr    string `help:"Where it listens." default:"127.0.0.1:8090"`
	TLSAddr string `name:"tls-addr" help:"Where it listens with mutual TLS 1.3; empty: nowhere."`
	Cert    string `help:"Its certificate, a PEM file." type:"path"`
	Key     string `help:"Its private key, a PEM file." type:"path"`
	CA      string `name:"ca" help:"Who signs clients' certificates, a PEM file." type:"path"`
}

// helloServer answers every request with the same 200. It has the settings of the bank's listeners, as far as they
// affect speed.
func helloServer() *fasthttp.Server {
	return &fasthttp.Server{
		Handler: func(ctx *fasthttp.RequestCtx) {
			ctx.SetContentType("text/plain; charset=utf-8")
			ctx.SetBodyString("Hello, World!\n")
		},
		Concurrency: 20_000, ReadBufferSize: 8 << 10, MaxRequestBodySize: 16 << 10,
		ReadTimeout: 5 * time.Second, WriteTimeout: 10 * time.Second, IdleTimeout: 15 * time.Second,
		DisablePreParseMultipartForm: true, NoDefaultServerHeader: true, NoDefaultDate: true, NoDefaultContentType: true,
		CloseOnShutdown: true,
	}
}

// Run serves until the process is terminated.
func (h *Hello) Run() error {
	ctx, cancel := harness.Interruptible()
	defer cancel()
	server := helloServer()
	failed := make(chan error, 2)
	plain, err := net.Listen("tcp", h.Addr)
	if err != nil {
		return fmt.Errorf("benchmark: %w", err)
	}
	go func() { failed <- server.Serve(plain) }()
	if h.TLSAddr != "" {
		config, err := lab.MutualTLS(h.CA, h.Cert, h.Key) // as the partner API has it
		if err != nil {
			return fmt.Errorf("benchmark: %w", err)
		}
		config.NextProtos = []string{"http/1.1"}
		secured, err := tls.Listen("tcp", h.TLSAddr, config)
		if err != nil {
			return fmt.Errorf("benchmark: %w", err)
		}
		go func() { failed <- server.Serve(secured) }()
	}
	select {
	case err := <-failed:
		return err
	case <-ctx.Done():
	}
	limit, stop := context.WithTimeout(context.Background(), time.Second)
	defer stop()
	_ = server.ShutdownWithContext(limit)
	return nil
}

// ProfilesPath is the path of Profiles.
const ProfilesPath = "/debug/pprof/"

// Profiles returns the handler from which `go tool pprof` gets profiles of a lab process.
func Profiles() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc(ProfilesPath, pprof.Index)
	mux.HandleFunc(ProfilesPath+"profile", pprof.Profile)
	mux.HandleFunc(ProfilesPath+"symbol", pprof.Symbol)
	mux.HandleFunc(ProfilesPath+"trace", pprof.Trace)
	return mux
}
