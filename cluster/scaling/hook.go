package scaling

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"netbank/cluster/phrase"
)

// Hook passes the list of workers to an operator's program, for balancers that this package does not support.
//
// The program is run without a shell, with its arguments unchanged. It receives one JSON array on its standard input,
// with an object for each worker: {"node": 7, "customer": "10.0.0.7:8080", "partner": "10.0.0.7:8443", "operator":
// "10.0.0.7:9090", "draining": false}. The array always contains all workers. The program must exit with 0; otherwise
// it is run again.
type Hook struct {
	Words []string
}

var _ Traffic = (*Hook)(nil)

// ParseHook splits a command at white space. There is no quoting; a path that contains blanks needs a script.
func ParseHook(line string) (*Hook, error) {
	words := strings.Fields(line)
	switch {
	case len(words) == 0:
		return nil, errors.New("scaling: the hook is empty; write the program and its arguments, such as /usr/local/bin/steer")
	case len(words) > ExecWordsMax:
		return nil, fmt.Errorf("scaling: the hook has %d words; at most %d are allowed. Call a script instead", len(words), ExecWordsMax)
	}
	return &Hook{Words: words}, nil
}

// Steer implements Traffic.
func (h *Hook) Steer(ctx context.Context, routes []Route) error {
	if routes == nil {
		routes = []Route{} // so that the JSON is an array, not null
	}
	text, err := json.Marshal(routes)
	if err != nil {
		return fmt.Errorf("scaling: %w", err)
	}
	_, err = execute(ctx, phrase.New("scaling.exec.hook"), h.Words, bytes.NewReader(append(text, '\n')))
	return err
}
