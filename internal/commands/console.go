package commands

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"os/signal"
	"syscall"
	"time"

	"netbank/frontend/ops"
	"netbank/internal/exit"
	"netbank/internal/loopback"
)

type consoleCommand struct {
	operator
	Port      uint16 `help:"Port on this machine's loopback addresses, such as that of an SSH tunnel. Default: any free one."`
	NoBrowser bool   `help:"Only print the link."`
}

// Help is what `netbank console --help` says first.
func (*consoleCommand) Help() string {
	return `Examples:
  netbank console
  netbank console --no-browser --port 9099

It prints a link that works once, and opens it if this machine has a desktop. That browser then uses the console with your certificate and token, until
you stop the command. If a node fails, the next one in --operator is used.`
}

// Run serves the console until it is stopped.
func (c *consoleCommand) Run(t *terminal) error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	if err := c.checkCredentials(ctx); err != nil {
		return err
	}
	listeners, port, err := loopback.Listen(int(c.Port))
	if err != nil {
		return &exit.Error{Code: exit.CodeAddress, Err: fmt.Errorf("%w; choose another port with --port", err)}
	}
	guard := loopback.NewGuard(port, consoleProxy(&c.operator))
	server := &http.Server{Handler: guard, MaxHeaderBytes: ops.HeaderBytesMax, ReadHeaderTimeout: ops.HeaderTimeout, IdleTimeout: ops.IdleTimeout}
	defer server.Close()
	for _, l := range listeners {
		go func() { _ = server.Serve(l) }()
	}
	t.say("Paste this link into a browser on this machine. It works once, within %.0f minutes:\n\n  %s\n", loopback.LinkLifetime.Minutes(), guard.Link())
	t.say("The console stays open for %.0f hours, or until you press Ctrl-C.", ops.SessionLifetime.Hours())
	if desktop := os.Getenv("DISPLAY") != "" || os.Getenv("WAYLAND_DISPLAY") != ""; desktop && !c.NoBrowser {
		file, err := guard.OpenBrowser()
		defer os.Remove(file)
		if err != nil {
			fmt.Fprintf(t.err, "netbank: no browser was started: %v\n", err)
		}
	}
	return awaitConsoleEnd(ctx, t, guard.Opened)
}

// checkCredentials makes a call that every role may make, and that needs no leader.
func (c *consoleCommand) checkCredentials(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	resp, err := c.send(ctx, http.MethodGet, "/api/v1/support/-", nil)
	if err != nil {
		return err
	}
	text, err := answerOf(resp, answerBytesMax)
	if resp.StatusCode == http.StatusUnauthorized {
		return refusalOf(resp.StatusCode, text)
	}
	return err
}

// awaitConsoleEnd polls the wall clock, because timers stop while a laptop sleeps.
func awaitConsoleEnd(ctx context.Context, t *terminal, opened func() bool) error {
	for began := time.Now().Round(0); time.Since(began) < ops.SessionLifetime; {
		if time.Since(began) >= loopback.LinkLifetime && !opened() {
			return fmt.Errorf("the link was not opened within %.0f minutes; run the command again for a new one", loopback.LinkLifetime.Minutes())
		}
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(time.Second):
		}
	}
	t.say("The session has ended. Run the command again for a new link.")
	return nil
}
