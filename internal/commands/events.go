package commands

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"netbank/cluster/journal"
	"netbank/frontend/ops"
	"netbank/internal/archive"
	"netbank/internal/cli"
)

const (
	// eventsWait is how many seconds a node holds a request of --follow while nothing happens. It is below readTimeout.
	eventsWait = "5"
	// eventsPause is the time between two requests of --follow at the end of the feed, which keeps the pages large.
	eventsPause = 100 * time.Millisecond
	// eventsRetry is the time between two attempts of --follow to reach a node.
	eventsRetry = 500 * time.Millisecond
)

type eventsCommand struct {
	operator
	After  string `help:"Print the events after this cursor. Default: from the oldest event that is kept." placeholder:"CURSOR"`
	Follow bool   `help:"Wait for new events until interrupted, and reconnect if a node fails." xor:"source"`

	From       string `help:"Read an archive instead of a node: a directory, or s3://BUCKET/PREFIX." placeholder:"ARCHIVE" xor:"source" group:"Archive:"`
	KEKFile    string `name:"kek-file" help:"With --from: file with the key-encryption key." type:"path" group:"Archive:"`
	Generation string `help:"With --from: read only this generation. Default: all, oldest first." group:"Archive:"`
	archive.S3
}

// Help is what `netbank events --help` says first.
func (*eventsCommand) Help() string {
	return `Examples:
  netbank events --follow
  netbank events --after 0-1842-1 | jq 'select(.type == "sign-in.failed")'
  netbank events --from /mnt/netbank-archive --kek-file /etc/netbank/kek

Prints what was committed, in order, as JSON lines: payments, mandates, sign-ins, changes of credentials, limits and blocks, and operators' actions.
To continue later, at any node, give --after the cursor of the last line. See docs/monitoring.md#the-feed-of-events.`
}

// Run prints the events.
func (c *eventsCommand) Run(t *terminal) error {
	after, err := journal.ParseCursor(c.After)
	if err != nil && c.After != "" {
		return usage("--after: %w", err)
	}
	if c.From != "" {
		return c.readArchive(t, after)
	}
	var node endpoint // kept, so that its connection is used again
	for failing := false; ; {
		lines, more, err := c.page(&node)
		code := cli.Code(err)
		if err != nil && (!c.Follow || code != exitUnreachable && code != exitNotNow) {
			return err
		}
		if _, err := t.out.Write(lines); err != nil {
			return err
		}
		if err != nil && !failing {
			fmt.Fprintf(t.err, "netbank: trying again, and no event is skipped: %v\n", err)
		}
		if len(lines) == 0 && node.client != nil { // it has failed, or may be cut off from the others
			node.client.CloseIdleConnections()
			node, c.chosen = endpoint{}, c.chosen+1
		}
		switch failing = err != nil; {
		case failing:
			time.Sleep(eventsRetry)
		case more:
		case !c.Follow:
			return nil
		default:
			time.Sleep(eventsPause)
		}
	}
}

// page reads the next page and advances c.After. It chooses a node if there is none.
func (c *eventsCommand) page(node *endpoint) (lines []byte, more bool, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), readTimeout)
	defer cancel()
	if node.client == nil {
		if *node, err = c.choose(ctx); err != nil {
			return nil, false, err
		}
	}
	query := url.Values{}
	if c.After != "" {
		query.Set("after", c.After)
	}
	if c.Follow {
		query.Set("wait", eventsWait)
	}
	resp, err := c.sendTo(ctx, *node, http.MethodGet, "/api/v1/events?"+query.Encode(), nil)
	if err != nil {
		return nil, false, err
	}
	if lines, err = answerOf(resp, max(resp.ContentLength, answerBytesMax)); err != nil {
		return nil, false, err
	}
	if resp.StatusCode != http.StatusOK || resp.Header.Get(ops.HeaderCursor) == "" {
		return nil, false, refusalOf(resp.StatusCode, lines)
	}
	if len(lines) > 0 || c.After != "" { // a node that has just joined does not know yet where the feed begins
		c.After = resp.Header.Get(ops.HeaderCursor)
	}
	return lines, resp.Header.Get(ops.HeaderMore) == "true", nil
}
